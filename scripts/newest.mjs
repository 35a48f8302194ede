// `npm run test:newest`: installs the newest NestJS packages, drivers and ORMs into a temporary copy of the working
// tree, and runs the specs that depend on their internals. Takes the same arguments as `npm test`.
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { listUpgrades, UPGRADED_FOLDERS } from './support/newest-packages.mjs';
import { runOnNode } from './support/other-node.mjs';
import { npm, run } from './support/run.mjs';
import { main } from './support/script.mjs';
import { stage } from './support/stage.mjs';
import { readTestOptions, selectStages } from './support/test-options.mjs';
import { copyWorkingTree } from './support/working-tree.mjs';

/** Upgrades the packages of one folder in the copy, and prints their versions. */
async function upgrade(copy, folder) {
  const read = (file) => JSON.parse(readFileSync(join(copy, folder, file), 'utf8'));
  const upgrades = listUpgrades(folder, read('package.json'));
  const before = read('package-lock.json').packages;
  // The peer range of another package may not include a new version yet. With --force, npm can loop on such a conflict.
  const options = ['--include=dev', '--ignore-scripts', '--legacy-peer-deps'];
  const install = (args) => npm(['install', ...options, ...args], join(copy, folder));
  await install(upgrades.filter(({ follows }) => !follows).map(({ argument }) => argument));
  for (const { name, follows } of upgrades.filter(({ follows }) => follows)) {
    const { version, dependencies } = read(`node_modules/${follows}/package.json`);
    await install([`${name}@${dependencies?.[name] ?? version}`]);
  }
  const after = read('package-lock.json').packages;
  for (const { name } of upgrades) {
    const [locked, newest] = [before, after].map((packages) => packages[`node_modules/${name}`].version);
    console.log(`  ${name} ${locked === newest ? newest : `${locked} → ${newest}`}`);
  }
}

await main(async () => {
  const { node, rest, ...options } = readTestOptions(process.argv.slice(2));
  // Rejects an unknown stage before the installation.
  selectStages({ ...options, suite: 'newest' });
  if (node !== undefined) return await runOnNode(node, ['scripts/newest.mjs', ...rest]);

  const copy = mkdtempSync(join(tmpdir(), 'nestjs-locked-newest-'));
  console.log(`Working in ${copy}, which is removed if all specs pass.`);
  await copyWorkingTree(copy);
  for (const folder of UPGRADED_FOLDERS) {
    await stage(`upgrade ${join(folder, 'package.json')}`, () => upgrade(copy, folder));
  }
  const code = await run(process.execPath, ['scripts/test.mjs', '--newest', ...rest], { cwd: copy, localDir: copy });
  if (code === 0) rmSync(copy, { recursive: true });
  else console.log(`To repeat a spec, run "npm test -- --newest <spec>" in ${copy}. Delete that folder afterwards.`);
  return code;
});
