// Runs before any package is installed, so it may only import Node's own modules.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

/** The fields of a package.json that the scripts read. */
export interface Manifest {
  readonly version: string;
  readonly type?: 'module' | 'commonjs';
  readonly dependencies?: Record<string, string>;
  readonly devDependencies?: Record<string, string>;
}

/** The packages of a lock file, by their paths. */
type LockedPackages = Record<string, { readonly version?: string; readonly optional?: boolean }>;

export const readJson = (file: string): unknown => JSON.parse(readFileSync(file, 'utf8'));

export const readManifest = (folder: string) => readJson(join(folder, 'package.json')) as Manifest;

export const readLockFile = (file: string) => (readJson(file) as { packages: LockedPackages }).packages;
