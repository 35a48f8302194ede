// Runs specs with other versions of some packages, in a temporary copy of the working tree.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { listPinOptions } from '../../test/versions.mjs';
import { type Manifest, readLockFile, readManifest } from './manifest.ts';
import { npm, run } from './run.ts';
import { stage } from './stage.ts';
import { readTestOptions } from './test-options.ts';
import { copyInstallation, copyWorkingTree } from './working-tree.ts';

export interface Replacement {
  readonly name: string;
  /** What `npm install` receives, unless the package follows another. */
  readonly argument?: string;
  /** The package gets the version that this one depends on, or else the version of this one. */
  readonly follows?: string | undefined;
}

interface CopyOptions {
  /** A part of the copy's name. */
  readonly name: string;
  /** The arguments for `scripts/test.ts`. */
  readonly args: string[];
  /** The folders whose packages are replaced. */
  readonly folders: string[];
  readonly listReplacements: (folder: string, manifest: Manifest) => Replacement[];
  readonly env?: NodeJS.ProcessEnv;
}

/** Installs other versions of the packages of one folder, and prints them. */
export async function replacePackages(folder: string, replacements: Replacement[]): Promise<void> {
  const lockFile = join(folder, 'package-lock.json');
  const before = readLockFile(lockFile);
  // The peer range of another package may not include a new version yet. With --force, npm can loop on such a conflict.
  const options = ['--include=dev', '--ignore-scripts', '--legacy-peer-deps', ...listPinOptions()];
  const install = (args: string[]) => npm(['install', ...options, ...args], folder);
  await install(replacements.filter(({ follows }) => !follows).flatMap(({ argument }) => argument ?? []));
  for (const { name, follows } of replacements) {
    if (!follows) continue;
    const { version, dependencies } = readManifest(join(folder, 'node_modules', follows));
    await install([`${name}@${dependencies?.[name] ?? version}`]);
  }
  const after = readLockFile(lockFile);
  for (const { name } of replacements) {
    const [locked, installed] = [before, after].map((packages) => packages[`node_modules/${name}`]?.version ?? 'none');
    console.log(`  ${name} ${locked === installed ? installed : `${locked} → ${installed}`}`);
  }
}

/** Replaces the packages, runs the specs, and returns the exit code. */
export async function testWithPackages({
  name,
  args,
  folders,
  listReplacements,
  env = {},
}: CopyOptions): Promise<number> {
  const { command } = readTestOptions(args);
  const copy = mkdtempSync(join(process.env.LOCKED_COPIES ?? tmpdir(), `nestjs-locked-${name}-`));
  console.log(`Working in ${copy}, which is removed if all specs pass.`);
  await copyWorkingTree(copy);
  copyInstallation(copy);
  for (const folder of folders) {
    const replacements = listReplacements(folder, readManifest(join(copy, folder)));
    await stage(`packages of ${join(folder, 'package.json')}`, () => replacePackages(join(copy, folder), replacements));
  }
  const code = await run(process.execPath, ['scripts/test.ts', ...args], { cwd: copy, localDir: copy, env });
  if (code === 0) rmSync(copy, { recursive: true });
  else console.log(`To repeat a spec, run "npm run ${command} -- <spec>" in ${copy}. Delete that folder afterwards.`);
  return code;
}
