// Runs the versions that this process cannot load.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Manifest } from './manifest.ts';
import { listDowngrades } from './nestjs-packages.ts';
import { readOutcomes } from './report.ts';
import { run } from './run.ts';
import { testWithPackages } from './test-with-packages.ts';
import type { Outcome } from './verdict.ts';
import { VERSION_NAMES, type VersionName, VERSIONS } from './versions.ts';

const DATABASES = VERSION_NAMES.filter((name) => VERSIONS[name].group === 'database');

/** Repeats a test command in a temporary copy that has the `packages` of a version. Returns the exit code. */
export function testInCopy(name: VersionName, args: string[]): Promise<number> {
  const { packages = {}, keepsOtherPackages } = VERSIONS[name];
  const listReplacements = (_folder: string, manifest: Manifest) =>
    listDowngrades(manifest, packages, { keepsOtherPackages });
  return testWithPackages({ name, args, folders: ['.'], listReplacements });
}

/** Runs all rounds of a version's specs in a separate command, and returns its outcomes. */
export async function testSeparately(name: VersionName): Promise<Outcome[]> {
  const args = ['scripts/test.ts', '--all', '--only', name, '--with', DATABASES.join(',')];
  const folder = mkdtempSync(join(tmpdir(), 'nestjs-locked-outcome-'));
  try {
    const file = join(folder, name);
    await run(process.execPath, args, { env: { LOCKED_OUTCOME_FILE: file } });
    return readOutcomes(file);
  } finally {
    rmSync(folder, { recursive: true });
  }
}
