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
      'loses no update beside the last release, which refuses the upper-case one',
      async () => {
        const { lower, upper } = spell('account');
        await expect(fleet.of('released')[0].call('isAvailable', upper, {})).rejects.toThrow('key-spelling');

        const callers = { released: [createWriter(lower)], present: [createWriter(upper), createWriter(lower)] };
        expectNoLostUpdate(await contend(fleet, lower, callers));
      },
      TIMEOUT_MS,
    );

    it(
      'loses no update beside processes that allow key-spelling and lock both spellings, as the upgrade step says',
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

    it.each(DIRECTIONS)('runs a task once if a %s and a %s process start it in upper case', async (first, second) => {
      const { upper } = spell(`receipt-${first}`);
      const results = await Promise.all([first, second].map((version) => fleet.of(version)[0].call('once', upper, {})));
      expect(results.filter(Boolean)).toHaveLength(1);
    });
  });
}
