// Runs specs with other versions of some packages, in a temporary copy of the working tree.
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { npm, run } from './run.ts';
import { stage } from './stage.ts';
import { readTestOptions } from './test-options.ts';
import { copyWorkingTree } from './working-tree.ts';

/**
 * @typedef {object} Replacement
 * @property {string} name
 * @property {string} [argument] what `npm install` receives, unless the package follows another
 * @property {string} [follows] it gets the version that this package depends on, or else the version of this package
 */

const readJson = (folder, file) => JSON.parse(readFileSync(join(folder, file), 'utf8'));

/** Installs other versions of the packages of one folder, and prints them. */
async function replacePackages(folder, replacements) {
  const before = readJson(folder, 'package-lock.json').packages;
  // The peer range of another package may not include a new version yet. With --force, npm can loop on such a conflict.
  const options = ['--include=dev', '--ignore-scripts', '--legacy-peer-deps'];
  const install = (args) => npm(['install', ...options, ...args], folder);
  await install(replacements.filter(({ follows }) => !follows).map(({ argument }) => argument));
  for (const { name, follows } of replacements.filter(({ follows }) => follows)) {
    const { version, dependencies } = readJson(folder, `node_modules/${follows}/package.json`);
    await install([`${name}@${dependencies?.[name] ?? version}`]);
  }
  const after = readJson(folder, 'package-lock.json').packages;
  for (const { name } of replacements) {
    const [locked, installed] = [before, after].map((packages) => packages[`node_modules/${name}`]?.version ?? 'none');
    console.log(`  ${name} ${locked === installed ? installed : `${locked} → ${installed}`}`);
  }
}

/**
 * Replaces the packages, runs the specs, and returns the exit code.
 *
 * @param {object} options
 * @param {string} options.name a part of the copy's name
 * @param {string[]} options.args the arguments for `scripts/test.ts`
 * @param {string[]} options.folders the folders whose packages are replaced
 * @param {(folder: string, manifest: object) => Replacement[]} options.listReplacements
 * @param {Record<string, string>} [options.env]
 */
export async function testWithPackages({ name, args, folders, listReplacements, env }) {
  const { command } = readTestOptions(args);
  const copy = mkdtempSync(join(tmpdir(), `nestjs-locked-${name}-`));
  console.log(`Working in ${copy}, which is removed if all specs pass.`);
  await copyWorkingTree(copy);
  for (const folder of folders) {
    const replacements = listReplacements(folder, readJson(join(copy, folder), 'package.json'));
    await stage(`packages of ${join(folder, 'package.json')}`, () => replacePackages(join(copy, folder), replacements));
  }
  const code = await run(process.execPath, ['scripts/test.ts', ...args], { cwd: copy, localDir: copy, env });
  if (code === 0) rmSync(copy, { recursive: true });
  else console.log(`To repeat a spec, run "npm run ${command} -- <spec>" in ${copy}. Delete that folder afterwards.`);
  return code;
}
