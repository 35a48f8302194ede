import * as fc from 'fast-check';
import {
  digestOwner,
  formatLockRecord,
  getCapacity,
  type LockRecord,
  MAX_RELEASED,
  MAX_TURNS,
  parseLockRecord,
} from '../../../../lib/backends/compare-and-swap/lock.record.js';
import { UnreadableRecordError } from '../../../../lib/backends/compare-and-swap/record.error.js';
import { propertyRuns } from '../../../support/rounds.js';

const WRITTEN_AT = 1_800_000_000_000;
const OWNER = 'ypeBEsobvcr6wjGzmiPcTa';
const EXAMPLE =
  '{"v":1,"token":1800000000000063,"holders":[["ypeBEsobvcr6wjGzmiPcTa",3,"+10000",1800000000000000,64]],' +
  '"waiters":[["PiPoFgA5WUoziU9lZOGxNI","x",1800000002500]],"released":["Ln0sA6lQ"]}';

const owners = fc.uuid().map(digestOwner);
const sharedWishes = fc.oneof(
  fc.constant({ mode: 'shared' as const }),
  fc.integer({ min: 1 }).map((permits) => ({ mode: 'shared' as const, permits })),
);
const exclusiveWish = fc.constant({ mode: 'exclusive' as const });
const expiries = fc.integer({ min: 0, max: 9e12 }).map((at) => ({ at }));
const holders = (wishes: typeof sharedWishes | typeof exclusiveWish, maxLength: number) => {
  const fields = fc.record({
    owner: fc.option(owners),
    expiry: expiries,
    firstToken: fc.integer({ min: 1, max: 1e15 }),
    tokenCount: fc.integer({ min: 1, max: MAX_TURNS }),
  });
  return fc.array(
    fc.tuple(fields, fc.oneof(wishes)).map(([holder, wish]) => ({ ...holder, ...wish })),
    { maxLength },
  );
};
const records: fc.Arbitrary<LockRecord> = fc.record({
  lastToken: fc.integer({ min: 2e15, max: 9e15 }),
  holders: fc.oneof(holders(exclusiveWish, 1), holders(sharedWishes, 4)),
  waiters: fc.array(
    fc
      .tuple(owners, expiries, fc.oneof(sharedWishes, exclusiveWish))
      .map(([owner, expiry, wish]) => ({ owner, expiry, ...wish })),
    { maxLength: 4 },
  ),
  released: fc.array(
    owners.map((owner) => owner.slice(0, 8)),
    { maxLength: MAX_RELEASED },
  ),
});

/** A text must be refused, or be understood completely, so that writing it back loses nothing. */
function expectRefusedOrPreserved(text: string): void {
  let record: LockRecord;
  try {
    record = parseLockRecord(text, WRITTEN_AT);
  } catch (error) {
    if (error instanceof UnreadableRecordError) return;
    throw error;
  }
  for (const { expiry } of [...record.holders, ...record.waiters]) expect(Number.isSafeInteger(expiry.at)).toBe(true);
  expect(Number.isSafeInteger(record.lastToken)).toBe(true);
  const withAbsoluteExpiries = (_: string, value: unknown): unknown =>
    typeof value === 'string' && /^\+\d+$/.test(value) ? WRITTEN_AT + Number(value) : value;
  expect(JSON.parse(formatLockRecord(record))).toEqual(JSON.parse(text, withAbsoluteExpiries));
}

describe('the lock record', () => {
  it('parses the example of the documentation', () => {
    expect(digestOwner('a')).toBe(OWNER);
    expect(parseLockRecord(EXAMPLE, WRITTEN_AT)).toMatchObject({
      lastToken: 1_800_000_000_000_063,
      holders: [
        {
          owner: OWNER,
          mode: 'shared',
          permits: 3,
          expiry: { at: WRITTEN_AT + 10_000 },
          firstToken: 1.8e15,
          tokenCount: 64,
        },
      ],
      waiters: [{ owner: digestOwner('b'), mode: 'exclusive', expiry: { at: WRITTEN_AT + 2_500 } }],
      released: [digestOwner('c').slice(0, 8)],
    });
  });

  it('parses every record that it formats', async () => {
    await fc.assert(
      fc.property(records, (record) => expect(parseLockRecord(formatLockRecord(record), WRITTEN_AT)).toEqual(record)),
      propertyRuns(1_000),
    );
  });

  it('refuses arbitrary text and JSON', async () => {
    await fc.assert(
      fc.property(fc.oneof(fc.string({ unit: 'binary' }), fc.json()), (text) =>
        expect(() => parseLockRecord(text, WRITTEN_AT)).toThrow(UnreadableRecordError),
      ),
      propertyRuns(3_000),
    );
  });

  it('refuses or completely understands a record with changed characters', async () => {
    const texts = fc.oneof(fc.constant(EXAMPLE), records.map(formatLockRecord));
    const insertions = fc.string({ unit: fc.constantFrom(...'019-+.e"[]{},:xs '.split('')), maxLength: 3 });
    await fc.assert(
      fc.property(texts, fc.nat(), fc.nat(3), insertions, (text, position, removed, inserted) => {
        const at = position % text.length;
        expectRefusedOrPreserved(text.slice(0, at) + inserted + text.slice(at + removed));
      }),
      propertyRuns(5_000),
    );
  });

  it('refuses or completely understands a record in which one value is replaced or added', async () => {
    const values = [...EXAMPLE.matchAll(/(?<=[:[,])(?:"[^"]*"|\d+)(?=[,\]}])/g)];
    const replacements = fc.oneof(fc.json({ maxDepth: 1 }), fc.constantFrom('1.5', '-1', '1e99', '"+1e3"', '1,"z":1'));
    await fc.assert(
      fc.property(fc.constantFrom(...values), replacements, fc.boolean(), ({ index, 0: old }, value, isAdded) => {
        const replacement = isAdded ? `${old},${value}` : value;
        expectRefusedOrPreserved(EXAMPLE.slice(0, index) + replacement + EXAMPLE.slice(index + old.length));
      }),
      propertyRuns(10_000),
    );
  });

  it.each([
    ['an unknown field', EXAMPLE.replace('{', '{"next":1,')],
    ['a holder whose tokens exceed the last token', EXAMPLE.replace(',64]', ',65]')],
    ['an exclusive holder next to another holder', EXAMPLE.replace('"holders":[', '"holders":[[null,"x",1,1,1],')],
  ])('refuses %s', (_, text) => {
    expect(() => parseLockRecord(text, WRITTEN_AT)).toThrow(/corrupt/);
  });

  it.each([2_000, 16_384, 65_536])('fits a full record with the longest values into %i characters', (maxLength) => {
    const max = Number.MAX_SAFE_INTEGER;
    const entry = { owner: OWNER, mode: 'shared' as const, permits: max, expiry: { at: 0, afterWriteMs: 1e15 - 1 } };
    const length = getCapacity(maxLength);
    const text = formatLockRecord({
      lastToken: max,
      holders: Array.from({ length }, () => ({ ...entry, firstToken: max, tokenCount: MAX_TURNS })),
      waiters: Array.from({ length }, () => entry),
      released: Array.from({ length: MAX_RELEASED }, () => OWNER.slice(0, 8)),
    });
    expect(text.length).toBeLessThanOrEqual(maxLength);
  });
});
