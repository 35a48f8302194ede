// The transaction here is an imitation. Those of real clients are in fencing/clients/event-publishers.slow.spec.ts.
import { jest } from '@jest/globals';
import { systemClock } from '../../../lib/core/time/clock.js';
import { carriesTransaction } from '../../../lib/fencing/clients/transaction-objects.js';

const manager = { queryRunner: { isTransactionActive: true } };
const createList = <Item>(length: number, create: (id: number) => Item): Item[] =>
  Array.from({ length }, (_, id) => create(id));
const toRecord = (values: unknown[]): object =>
  Object.fromEntries(values.map((value, id) => [`id${String(id)}`, value]));

describe('carriesTransaction()', () => {
  let now = 0;
  beforeEach(() => void jest.spyOn(systemClock, 'mono').mockImplementation(() => now));
  afterEach(() => jest.restoreAllMocks());

  const rows = createList(4_000, (id) => ({ id }));
  const wideRow = toRecord(createList(200, String));

  it.each<[string, unknown[]]>([
    ['an argument after many rows', [rows, manager]],
    ['a field after many rows', [{ rows, manager }]],
    ['a field of a later argument', [rows, toRecord(rows), { manager }]],
    ['a nested field after many rows', [{ rows, byId: toRecord(rows), context: { manager } }]],
    ['a field after 200 columns', [{ ...wideRow, manager }]],
    ['a field after 100 objects', [{ ...toRecord(rows.slice(0, 100)), manager }]],
    ['a field after 150 objects', [{ ...toRecord(rows.slice(0, 150)), manager }]],
    ['a field after 4,000 objects', [{ ...toRecord(rows), manager }]],
    ['a field of the argument after 150 objects', [toRecord(rows.slice(0, 150)), { manager }]],
    ['a nested field after 150 objects', [{ byId: toRecord(rows.slice(0, 150)), context: { manager } }]],
    ['a nested field after eight lists', [{ ...toRecord(createList(8, () => rows)), context: { manager } }]],
    ['a field before 4,000 objects', [{ manager, ...toRecord(rows) }]],
    [
      'a nested field before nine lists',
      [{ context: { manager, ...toRecord(rows.slice(0, 20)) }, ...toRecord(createList(9, () => [...rows])) }],
    ],
    ['a field of every row', [rows.map((row) => ({ row, manager }))]],
    ['an item of a tuple', [[rows, 'sold', manager]]],
  ])('finds %s', (_title, args) => {
    expect(carriesTransaction(args)).toBe(true);
  });

  it.each<[string, (createRow: () => object) => unknown]>([
    ['an array', (createRow) => createList(4_000, createRow)],
    ['a record', (createRow) => toRecord(createList(4_000, createRow))],
    ['nested records', (createRow) => toRecord(createList(40, () => toRecord(createList(100, createRow))))],
  ])('examines the 4,000 rows in %s only for the first event that shares them', (_title, createShared) => {
    let reads = 0;
    const shared = createShared(() => new Proxy({}, { get: () => void (reads += 1) }));
    const search = (id: number) => carriesTransaction([{ id, shared }, shared]);

    expect(search(0)).toBe(false);
    const readsOfFirst = reads;
    expect([createList(10, search).includes(true), reads]).toEqual([false, readsOfFirst]);
    expect(reads).toBeGreaterThan(0);
  });

  it('examines few items of an array that only one event has', () => {
    const examined = new Set<object>();

    carriesTransaction([createList(4_000, () => new Proxy({}, { get: (row) => void examined.add(row) }))]);

    expect(examined.size).toBe(16);
  });

  it('searches an object again after a second, because its transaction may have begun or ended', () => {
    const queryRunner = { isTransactionActive: false };
    const payload = { context: { manager: { queryRunner } } };
    expect(carriesTransaction([payload])).toBe(false);

    queryRunner.isTransactionActive = true;
    now += 1_001;

    expect(carriesTransaction([payload])).toBe(true);
  });

  it.each([
    ['an array', rows],
    ['a record', toRecord(rows)],
  ])('does not list the rows of %s for each event that shares it', (_title, target) => {
    let listings = 0;
    const shared = new Proxy(target, {
      ownKeys() {
        listings++;
        return Reflect.ownKeys(target);
      },
    });

    for (let id = 0; id < 10; id++) carriesTransaction([{ id, shared }]);

    expect(listings).toBeLessThanOrEqual(1);
  });

  it('calls no getter, and tolerates an object that throws', () => {
    const { proxy, revoke } = Proxy.revocable({}, {});
    revoke();
    const entity = {
      get relation() {
        return manager;
      },
    };

    expect([carriesTransaction([entity, proxy]), carriesTransaction([proxy, { manager }])]).toEqual([false, true]);
  });
});
