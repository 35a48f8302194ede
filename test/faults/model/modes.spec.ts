// Adds read locks and permits to the random commands, and injects no faults.
import * as fc from 'fast-check';
import { createSeededRandom } from '../../support/random.js';
import { rounds } from '../../support/rounds.js';
import { generateCommands, type ModelParameters } from './commands.js';
import { POLLED, QUEUED } from './memory-client.js';
import { MODES_PARAMETERS, ModesModel } from './modes.model.js';
import { assertPassed, checkProperty, getRunOptions } from './replay.js';

const SPEC = 'test/faults/model/modes.spec.ts';
const LENGTH = { minLength: 20, maxLength: 40 };
/** A `handOver.time` that is shorter than most round trips. */
const BRIEF = { handOver: { time: 1 } } as const;
const SHARED = { mode: 'shared' } as const;

const VARIANTS = {
  permits: [{ permits: 2 }],
  'readers and writers': [SHARED, SHARED, SHARED, { ...SHARED, ...BRIEF }, {}],
  'all modes': [{}, SHARED, { permits: 2 }, { permits: 2 }, { permits: 3 }, { permits: 3, ...BRIEF }],
} satisfies Record<string, ModelParameters['variants']>;

describe.each([
  ['polled', POLLED],
  ['queued', QUEUED],
])('model: random calls in every mode on the memory backend, %s', (kind, createWrapper) => {
  const { random } = Math;
  afterEach(() => {
    Math.random = random;
  });

  test.each(Object.entries(VARIANTS))(
    '%s: keeps every limit, and answers every call with `wait: 0` promptly',
    async (name, variants) => {
      const outcomes = new Set<string>();
      const runs = getRunOptions(process.env, rounds('queuedHistories'));
      const commands = generateCommands({ ...MODES_PARAMETERS, variants }, LENGTH);
      const property = fc.property(fc.nat(), commands, async (seed, list) => {
        // Makes the core's jitter reproducible.
        Math.random = createSeededRandom(seed);
        const model = new ModesModel(seed, createWrapper);
        await model.run(list);
        model.report.assertNoViolations();
        for (const outcome of model.report.counts.keys()) outcomes.add(outcome);
      });
      assertPassed(SPEC, `${kind} ${name}`, await checkProperty(property, runs));
      // Runs in which nothing happens would prove nothing.
      if (runs.path === undefined) expect([...outcomes]).toEqual(expect.arrayContaining(['granted', 'busy']));
    },
    900_000,
  );
});
