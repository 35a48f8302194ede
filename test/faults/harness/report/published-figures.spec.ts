import { readFileSync } from 'node:fs';
import { FAILOVER_BLOCK } from '../comparison/failover/section.js';
import { readBlock } from './replace-block.js';
import type { Results } from './result-store.js';
import { readPackageVersion } from './source.js';

const getMinorVersion = (version: string | undefined): string | undefined => version?.split('.', 2).join('.');

describe('the published fault figures come from the minor version in package.json', () => {
  const current = getMinorVersion(readPackageVersion());
  const { cells, comparison } = JSON.parse(readFileSync('docs/reference/faults.json', 'utf8')) as Results;

  it('in the matrix; if not, run `npm run faults -- --all --report`', () => {
    const versions = new Set(cells.map(({ version }) => getMinorVersion(version)));
    expect([...versions]).toEqual([current]);
  });

  it('in the comparison; if not, run `npm run faults -- --compare --report`', () => {
    expect(getMinorVersion(comparison?.version)).toBe(current);
  });

  it('in the failover; if not, run `npm run faults -- --compare failover`', () => {
    const figures = readBlock('docs/reference/faults.md', FAILOVER_BLOCK) ?? '';
    const version = /Measured on version (\S+),/.exec(figures)?.[1];
    expect(getMinorVersion(version)).toBe(current);
  });
});
