import { hasPassage } from '../../../support/manual.js';
import { ALLOWED_DIFFERENCES, findDifferences, type Observation } from './differences.js';

describe('the allowed differences', () => {
  it.each(ALLOWED_DIFFERENCES)('are documented: $name', async ({ passage }) => {
    expect(await hasPassage(passage)).toBe(true);
  });

  const own: Observation = {
    outcome: { returned: 'the result' },
    log: [{ caught: { error: 'DatabaseError' } }],
    rows: { entries: [] },
    pool: 'writable',
    initialPool: 'writable',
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

  it.each([
    ['cover a client that only the own transaction has closed', { closed: undefined }, []],
    ['do not cover the pool of the client that is still open', { pool: 'read-only' }, ['pool']],
    ['do not cover a client that has failed to close', { closed: { error: 'Error' } }, ['closed', 'pool']],
  ])('after a nested transaction has failed on a joined client, %s', (_, changes, parts) => {
    const rows = structuredClone({ entries: [], accounts: [{ id: 1, balance: 100 }], orders: [] });
    const escaped = { ...own, nestFailedAt: 0, rows, closed: 'closed', pool: 'no connections' };
    const comparison = { program: {}, own: escaped, fenced: { ...fenced, rows, ...changes } };
    const differences = findDifferences(comparison, { client: 'Drizzle with joined queries', url: 'postgres:' });
    expect(differences.map((text) => text.split(' ')[0])).toEqual(parts);
  });

  const refusal = { caught: { error: 'LockUsageError', message: 'fencing-prisma-setting' } };

  it.each([
    ['cover a call that fails and stores nothing', {}, []],
    ['do not cover an earlier step that differs', { log: [{ close: 'requested' }, refusal] }, ['outcome', 'log']],
    ['do not cover a call that succeeds', { outcome: own.outcome }, ['log']],
    ['do not cover stored rows', stored, ['rows']],
  ])('after Prisma has refused a setting, %s', (_, changes, parts) => {
    const rows = structuredClone({ entries: [], accounts: [{ id: 1, balance: 100 }], orders: [] });
    const refused = { ...fenced, rows, log: [{}, refusal], ...changes };
    const comparison = { program: {}, own: { ...own, rows, log: [{}, {}] }, fenced: refused };
    const differences = findDifferences(comparison, { client: 'Prisma with joined queries', url: 'postgres:' });
    expect(differences.map((text) => text.split(' ')[0])).toEqual(parts);
  });

  const aborted = { caught: { error: 'QueryFailedError', code: '25P02' } };
  const succeeded = {};

  it.each([
    ['cover a refusal that ends the call', { log: [aborted] }, []],
    ['cover a refusal that is caught', { log: [aborted, aborted] }, []],
    ['cover a client that is closed after the refusal', { log: [aborted, aborted, { close: 'requested' }] }, []],
    ['do not cover a later step that succeeds', { log: [aborted, aborted, succeeded] }, ['log']],
    ['do not cover stored rows', { log: [aborted, aborted], ...stored }, ['rows']],
  ])('after a nested transaction of TypeORM could not begin, %s', (_, changes, parts) => {
    const rows = structuredClone({ entries: [], accounts: [{ id: 1, balance: 100 }], orders: [] });
    const escaped = { ...own, outcome: { error: 'TransactionNotStartedError' }, log: [aborted, succeeded], rows };
    const comparison = { program: {}, own: escaped, fenced: { ...escaped, ...changes } };
    const differences = findDifferences(comparison, { client: 'TypeORM', url: 'postgres:' });
    expect(differences.map((text) => text.split(' ')[0])).toEqual(parts);
  });
});
