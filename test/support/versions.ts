import { selectVersions } from '../../scripts/support/versions.ts';
import type { VERSIONS } from '../versions.mjs';

export type VersionName = keyof typeof VERSIONS;

const SELECTED = selectVersions(process.env['LOCKED_WITH']);

/** Whether this run tests an entry of test/versions.mjs. What the entry needs is installed before any spec starts. */
export function isSelected(name: VersionName): boolean {
  return SELECTED.includes(name);
}
