// Runs random commands, and checks the invariants after each one. MODEL_RUNS=200 runs more cases. A failure prints the
// command that reproduces it: add that case to counterexamples.ts.
import * as fc from 'fast-check';
import { pollUntil } from '../../support/timing/poll-until.js';
import { generateCommands } from './commands.js';
import { RealModel, REAL_PARAMETERS, type RealBackend } from './real.model.js';
import { REAL_BACKENDS } from './real.backends.js';
import { assertPassed, checkProperty, getRunOptions } from './replay.js';
import { rounds } from '../../support/rounds.js';

const SPEC = 'test/faults/model/real.spec.ts';
const LENGTH = { minLength: 5, maxLength: 15 };
const DEFAULT_RUNS = rounds('realHistories');
/** The number of concurrent runs. A run spends most of its time waiting. */
const CONCURRENCY = 6;

describe.each(Object.keys(REAL_BACKENDS))('model: random commands for several processes on %s', (name) => {
  let backend: RealBackend;

  beforeAll(async () => {
    backend = await REAL_BACKENDS[name]!();
  }, 120_000);
  afterAll(() => backend.stop());

  test(`${name}: keeps mutual exclusion, increases tokens, settles every call and leaks nothing`, async () => {
    const outcomeCounts = new Map<string, number>();
    const { numRuns, seed, path } = getRunOptions(process.env, DEFAULT_RUNS);
    const concurrency = path === undefined ? CONCURRENCY : 1;
    let runCount = 0;
    // A file backend has no connection to inject network faults into.
    const excluded = [...(REAL_PARAMETERS.excluded ?? []), ...(backend.url ? [] : (['fault', 'cut'] as const))];
    const property = fc.property(generateCommands({ ...REAL_PARAMETERS, excluded }, LENGTH), async (list) => {
      const report = await RealModel.run(backend, `${seed}-${runCount++}`, list);
      for (const [outcome, times] of report.counts)
        outcomeCounts.set(outcome, (outcomeCounts.get(outcome) ?? 0) + times);
      report.assertNoViolations();
    });
    // Runs in real time are not deterministic, so a failure is reported without shrinking.
    const options = {
      numRuns: Math.ceil(numRuns / concurrency),
      endOnFailure: true,
      ...(path === undefined ? {} : { path }),
    };
    const runs = Array.from({ length: concurrency }, (_, i) => checkProperty(property, { ...options, seed: seed + i }));
    for (const details of await Promise.all(runs)) assertPassed(SPEC, name, details);
    // Runs in which nothing happens would prove nothing.
    expect(outcomeCounts.get('granted')).toBeGreaterThan(numRuns / 2);
    await pollUntil('the backend is clean', async () => (await backend.leftovers()) === 0);
  }, 900_000);
});
