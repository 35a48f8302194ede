import { HAS_BETTER_SQLITE3 } from '../clients/sqlite-engines.js';

/** The released commits, oldest first. Fixtures are named by commit because two releases share a package version. */
export const RELEASES = [
  'ad8d57a', // 0.1.0, storage format 1
  '3d77914', // 0.1.0, storage format 2
  '8c7f4f6', // 1.0.0, storage format 3
  '2228004', // 1.1.0, storage format 4
  'ad8be29', // 1.2.0, storage format 4
  'bd24dd5', // 1.3.0, storage format 5
  '031086b', // 1.4.0, storage format 5
  '925d961', // 1.5.0, storage format 5
  'f30d0a0', // 1.6.0, storage format 5
  'ca84902', // 1.7.0, storage format 5
  'a6c16eb', // 1.8.0, storage format 5
  '6d9ffe7', // 1.9.0, storage format 5
] as const;

export type Release = (typeof RELEASES)[number];

/** The newest release. Specs of mixed versions run it in full, and each older one briefly. */
export const PREVIOUS_RELEASE: Release = RELEASES.at(-1)!;

/** Returns a release and all later ones. */
export const listReleasesFrom = (first: Release): Release[] => RELEASES.slice(RELEASES.indexOf(first));

/** The output of `npm pack` at the release's commit. */
export function getTarballPath(release: Release): string {
  return `test/package/released/nestjs-locked-${release}.tgz`;
}

/** The folder of a program that uses the API added in the release. */
export function getProgramFolder(release: Release): string {
  return `test/package/released/program-${release}`;
}

/** Whether release ad8d57a can use a backend here. Its SQLite backend does not work with libsql. */
export const worksInFirstRelease = (backend: string): boolean => backend !== 'sqlite' || HAS_BETTER_SQLITE3;
