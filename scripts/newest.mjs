// `npm run test:newest`: installs the newest NestJS packages, drivers and ORMs into a temporary copy of the working
// tree, and runs the specs that depend on their internals. Takes the same arguments as `npm test`.
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DEPENDENT_SPECS, listUpgrades, UPGRADED_FOLDERS } from './support/newest-packages.mjs';
import { runOnNode } from './support/other-node.mjs';
import { npm, run } from './support/run.mjs';
import { main } from './support/script.mjs';
import { stage } from './support/stage.mjs';
import { readTestOptions } from './support/test-options.mjs';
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
  const { node, rest, selectsSpecs } = readTestOptions(['--all', ...process.argv.slice(2)]);
  if (node !== undefined) return await runOnNode(node, ['scripts/newest.mjs', ...rest]);

  const copy = mkdtempSync(join(tmpdir(), 'nestjs-locked-newest-'));
  console.log(`Working in ${copy}, which is removed if all specs pass.`);
  await copyWorkingTree(copy);
  for (const folder of UPGRADED_FOLDERS) {
    await stage(`upgrade ${join(folder, 'package.json')}`, () => upgrade(copy, folder));
  }
  const args = ['scripts/test.mjs', ...(selectsSpecs ? [] : DEPENDENT_SPECS), ...rest];
  const env = { ACCOUNTING_SEEDS: '1', DIFFERENTIAL_SEEDS: '2' };
  const code = await run(process.execPath, args, { cwd: copy, localDir: copy, env });
  if (code === 0) rmSync(copy, { recursive: true });
  else console.log(`To repeat a spec, run "npm run test:all -- <spec>" in ${copy}. Delete that folder afterwards.`);
  return code;
});
