import { existsSync, readFileSync } from 'node:fs';
import { findDeadLinks } from '../../../package/docs/links.js';
import { ALLOWED_DIFFERENCES, findDifferences, type Observation } from './differences.js';

describe('the allowed differences', () => {
  it.each(ALLOWED_DIFFERENCES)('link to a section of the manual: $name', ({ link }) => {
    const read = (path: string): string => (path === 'page.md' ? `[manual](${link})` : readFileSync(path, 'utf8'));
    expect(link).toMatch(/^docs\/.+\.md#./);
    expect(findDeadLinks('page.md', { has: existsSync, read })).toEqual([]);
  });

  const own: Observation = {
    outcome: { returned: 'the result' },
    log: [{ caught: { error: 'DatabaseError' } }],
    rows: { entries: [] },
    pool: 'writable',
    unhandled: [],
  };
  const fenced = { ...own, outcome: { error: 'LockUsageError' } };
  const stored = { rows: { entries: ['entry'] } };

  it.each([
    ['cover the outcome of an aborted transaction', own, fenced, []],
    ['do not cover its rows', own, { ...fenced, ...stored }, ['rows']],
    ['do not cover its pool', own, { ...fenced, pool: 'read-only' }, ['pool']],
    ['do not cover a call that has committed', { ...own, ...stored }, { ...fenced, ...stored }, ['outcome']],
    ['do not cover a call that has caught nothing', { ...own, log: [] }, { ...fenced, log: [] }, ['outcome']],
  ])('%s', (_, own, fenced, parts) => {
    const differences = findDifferences({ program: {}, own, fenced }, { client: 'Knex', url: 'postgres:' });
    expect(differences.map((text) => text.split(' ')[0])).toEqual(parts);
  });
});
