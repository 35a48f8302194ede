import fc from 'fast-check';
import { askUntil } from '../../support/timing/ask-until.js';
import { commands } from './commands.js';
import { RealModel, REAL_SCALES, type RealStore } from './real.model.js';
import { REAL_STORES } from './real.stores.js';
import { assertPassed, runsOf } from './replay.js';
import { rounds } from '../../support/rounds.js';

const SPEC = 'test/faults/model/real.spec.ts';
const LENGTH = { minLength: 5, maxLength: 15 };
const USUAL_RUNS = rounds('realHistories');
/** So many go on at once: nearly all they do is wait. */
const LANES = 6;

describe.each(Object.keys(REAL_STORES))('model: any commands to several processes on %s', (name) => {
  let store: RealStore;

  beforeAll(async () => {
    store = await REAL_STORES[name]!();
  }, 120_000);
  afterAll(() => store.stop());

  test(`${name}: exclusion, growing tokens, everything ends, and nothing remains`, async () => {
    const seen = new Map<string, number>();
    const { numRuns, seed, path } = runsOf(process.env, USUAL_RUNS);
    const lanes = path === undefined ? LANES : 1;
    let keys = 0;
    // Without a way to the store there is nothing to cut.
    const without = [...(REAL_SCALES.without ?? []), ...(store.url ? [] : (['fault', 'cut'] as const))];
    const property = fc.asyncProperty(commands({ ...REAL_SCALES, without }, LENGTH), async (list) => {
      const verdicts = await RealModel.run(store, `${seed}-${keys++}`, list);
      for (const [what, times] of verdicts.counts) seen.set(what, (seen.get(what) ?? 0) + times);
      verdicts.assertKept();
    });
    // In real time a run says little about a shorter one: what fails is told as it is.
    const options = {
      numRuns: Math.ceil(numRuns / lanes),
      endOnFailure: true,
      ...(path === undefined ? {} : { path }),
    };
    const runs = Array.from({ length: lanes }, (_, lane) => fc.check(property, { ...options, seed: seed + lane }));
    for (const details of await Promise.all(runs)) assertPassed(SPEC, name, details);
    // Runs in which nothing happened prove nothing.
    expect(seen.get('granted')).toBeGreaterThan(numRuns / 2);
    await askUntil('nothing remains', async () => (await store.leftovers()) === 0);
  }, 900_000);
});
