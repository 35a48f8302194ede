import { join } from 'node:path';
import type * as compareAndSwap from '../../../../lib/backends/compare-and-swap/index.js';
import type * as memory from '../../../../lib/backends/memory/index.js';
import type * as mongodb from '../../../../lib/backends/mongodb/index.js';
import type * as mysql from '../../../../lib/backends/sql/mysql/index.js';
import type * as typeorm from '../../../../lib/backends/typeorm/index.js';
import type * as core from '../../../../lib/core/index.js';
import type * as fencing from '../../../../lib/fencing/index.js';
import { useRelease } from './use-release.js';

/** The entry points by folder. The release is given the present types. */
interface EntryPoints {
  core: typeof core;
  fencing: typeof fencing;
  'backends/compare-and-swap': typeof compareAndSwap;
  'backends/memory': typeof memory;
  'backends/mongodb': typeof mongodb;
  'backends/sql/mysql': typeof mysql;
  'backends/typeorm': typeof typeorm;
}

/** Imports an entry point of one version of the package into this process. */
export type PackageLoader = <Name extends keyof EntryPoints>(name: Name) => Promise<EntryPoints[Name]>;

export const loadPresent: PackageLoader = (name) => import(`../../../../lib/${name}/index.js`);

/** Installs the last release for the tests of the enclosing block. */
export function useReleaseLoader(): PackageLoader {
  const getRelease = useRelease();
  return (name) => import(join(getRelease().packageFolder, 'dist/lib', name, 'index.js'));
}
