import { timeoutForRounds } from '../../../support/rounds.js';
import { contend, type Contention } from './contention.js';
import { DIRECTIONS, type Fleet } from './fleet.js';
import type { Caller } from './worker.js';

const TIMEOUT_MS = timeoutForRounds(120_000);
const ID = '3f2b8c1e-9a4d-4e7b-b6f0-5d1c2a8e7f90';

const spell = (prefix: string) => ({ lower: `${prefix}:${ID}`, upper: `${prefix}:${ID.toUpperCase()}` });
const createWriter = (...keys: string[]): Caller => ({ role: 'writer', options: {}, keys });

function expectNoLostUpdate({ sections, counter, starved }: Contention): void {
  expect({
    lostUpdates: sections.length - counter,
    overlap: sections.find(({ holders }) => holders.length > 1),
    starved,
  }).toEqual({ lostUpdates: 0, overlap: undefined, starved: [] });
}

/** Defines the tests of an ID that arrives in upper and in lower case. */
export function describeSpellings(fleet: Fleet): void {
  describe('an ID in both spellings', () => {
    it(
      'loses no update if both versions get both spellings',
      async () => {
        const { lower, upper } = spell('account');
        const writers = [createWriter(upper), createWriter(lower)];
        expectNoLostUpdate(await contend(fleet, lower, { released: writers, present: writers }));
      },
      TIMEOUT_MS,
    );

    it(
      'loses no update beside processes that allow key-spelling and lock both spellings, as the manual says',
      async () => {
        const { lower, upper } = spell('wallet');
        const callers = {
          released: [{ ...createWriter(upper, lower), keepsSpelling: true }],
          present: [createWriter(upper), createWriter(upper, lower)],
        };
        expectNoLostUpdate(await contend(fleet, lower, callers));
      },
      TIMEOUT_MS,
    );

    it.each(['lower', 'upper'] as const)(
      'does not repeat a task that the last release has done in %s case',
      async (spelling) => {
        const keys = spell(`welcome-${spelling}`);
        const [[released], [present]] = [fleet.of('released'), fleet.of('present')];
        expect(await released.call('once', keys[spelling], {})).toBe(true);
        for (const key of Object.values(keys)) expect(await present.call('once', key, {})).toBe(false);
      },
    );

    it.each(DIRECTIONS)(
      'runs a task once for upper case in a %s and lower case in a %s process',
      async (first, second) => {
        const { lower, upper } = spell(`receipt-${first}`);
        const [[one], [other]] = [fleet.of(first), fleet.of(second)];
        const results = await Promise.all([one.call('once', upper, {}), other.call('once', lower, {})]);
        expect(results.filter(Boolean)).toHaveLength(1);
      },
    );

    it.each(DIRECTIONS)(
      'runs a task once in a %s process and a %s one that allows key-spelling',
      async (first, second) => {
        const { upper } = spell(`invoice-${first}`);
        const [[one], [other]] = [fleet.of(first), fleet.of(second)];
        const results = await Promise.all([
          one.call('once', upper, {}),
          other.call('once', upper, { keepsSpelling: true }),
        ]);
        expect(results.filter(Boolean)).toHaveLength(1);
      },
    );
  });
}
