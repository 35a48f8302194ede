import * as fc from 'fast-check';
import { findBlockingChains } from '../../../../lib/core/operations/blocking-chains.js';
import { findOtherKeys } from '../../../../lib/core/operations/call-keys.js';
import {
  fitRecord,
  type HeartbeatRecord,
  parseHeartbeat,
} from '../../../../lib/core/operations/heartbeat/heartbeat-record.js';
import { addReports, type KeyReports, toLockInfo } from '../../../../lib/core/operations/key-reports.js';
import { toAsciiJson } from '../../../../lib/core/util/record-text.js';

const SEED = { seed: 42, numRuns: 500 };

/** A stored record. Processes of different versions read each other's records, so it must stay readable. */
const STORED =
  '{"v":1,"locker":"5f0c2b1e-7d4a-4c55-9a53-0e6f1c2d3b4a","sequence":7,"host":"web-1","pid":41,"instance":"5f0c2b1e","at":1893456005000,"omitted":0,' +
  '"holders":[{"key":"account:a","mode":"exclusive","method":"Accounts.debit","count":1,"since":1893456000000,"id":"5f0c2b1e-1","token":"1893456000000001","block":["1893456000000000",64],"leaseMs":10000,"waitsFor":["account:b"]}],' +
  '"waits":[{"key":"account:b","mode":"exclusive","count":1,"since":1893456001000}]}';

describe('the heartbeat record', () => {
  const record = parseHeartbeat(STORED)!;

  test('the stored format is read and written unchanged, including unknown fields', () => {
    expect(record.holders[0]).toMatchObject({ key: 'account:a', token: '1893456000000001' });
    const extended = STORED.replace('"pid"', '"future":true,"pid"');
    expect(toAsciiJson(parseHeartbeat(extended)!)).toBe(extended);
  });

  test('a record with any value in any field is either rejected or can be listed', async () => {
    const fields = [...STORED.matchAll(/"(\w+)":/g)].map(([, name]) => name!);
    await fc.assert(
      fc.property(fc.constantFrom(...fields), fc.jsonValue(), (field, value) => {
        const text = JSON.stringify(record, (name, original: unknown) => (name === field ? value : original));
        const parsed = parseHeartbeat(text);
        if (!parsed) return;
        const stored = [{ mode: 'exclusive' as const, token: 1893456000000000n }];
        const byKey = new Map<string, KeyReports>();
        addReports(byKey, { record: parsed, readAt: record.at });
        const locks = [...byKey].map(([key, reports]) => toLockInfo(key, reports, stored, record.at));
        findBlockingChains(new Map(locks.map((lock) => [lock.key, lock])), new Set(['account:a']));
        for (const { since, lastHeartbeat } of locks.flatMap(({ holders }) => holders))
          expect(since.getTime() + lastHeartbeat.getTime()).not.toBeNaN();
      }),
      SEED,
    );
  });

  test('is searched once for the other keys of all its holders', () => {
    let reads = 0;
    const holders = Array.from({ length: 1_000 }, (_, index) => ({
      ...record.holders[0]!,
      key: `key:${index}`,
      get call() {
        reads++;
        return Math.floor(index / 2);
      },
    }));

    expect(holders.map((holder) => findOtherKeys(holder, holders)).at(-1)).toEqual(['key:998']);
    expect(reads).toBeLessThan(5 * holders.length);
  });

  test('a fitted record stays within the limit, round-trips, and counts what it omits', async () => {
    const keys = fc.array(fc.string({ unit: 'binary', maxLength: 120 }), { maxLength: 30 });
    await fc.assert(
      fc.property(keys, keys, fc.constantFrom(1_000, 16_000), (held, awaited, maxLength) => {
        const full: HeartbeatRecord = {
          ...record,
          holders: held.map((key) => ({ ...record.holders[0]!, key })),
          waits: awaited.map((key) => ({ ...record.waits[0]!, key })),
        };
        const fitted = fitRecord(full, maxLength);
        const text = toAsciiJson(fitted);
        expect(text.length).toBeLessThan(maxLength);
        expect(parseHeartbeat(text)).toEqual(fitted);
        expect(fitted.holders.length + fitted.waits.length + fitted.omitted).toBe(held.length + awaited.length);
      }),
      { ...SEED, numRuns: 100 },
    );
  });
});
