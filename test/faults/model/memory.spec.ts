import * as fc from 'fast-check';
import { MemoryBackend } from '../../../lib/backends/memory/memory.backend.js';
import { grantFaults } from '../../support/faulty-backends/grant-faults.js';
import { holdFaults } from '../../support/faulty-backends/hold-faults.js';
import { createSeededRandom } from '../../support/random.js';
import { rounds } from '../../support/rounds.js';
import { type Command, generateCommands } from './commands.js';
import { COUNTEREXAMPLES } from './counterexamples.js';
import { POLLED, QUEUED } from './memory-client.js';
import { type BackendFactory, MemoryModel, MEMORY_PARAMETERS } from './memory.model.js';
import { assertPassed, checkProperty, getRunOptions } from './replay.js';

const SPEC = 'test/faults/model/memory.spec.ts';
const LENGTH = { minLength: 5, maxLength: 25 };
const KINDS = { polled: POLLED, queued: QUEUED } as const;
type Kind = keyof typeof KINDS;
/** The outcomes that the runs must cover between them. Runs in which nothing happens would prove nothing. */
const EXPECTED_OUTCOMES = [
  ...['granted', 'busy', 'LOCK_BUSY', 'LOCK_TIMEOUT', 'LOCK_ABORTED', 'LOCK_BACKEND', 'LOCK_SHUTDOWN'],
  ...['lost: expired', 'lost: taken', 'lost: maxHold', 'lost: shutdown'],
];

describe('model: random commands and message orders for several processes on the memory backend', () => {
  const { random } = Math;
  afterEach(() => {
    Math.random = random;
  });

  async function run(
    kind: Kind,
    seed: number,
    list: readonly Command[],
    createBackend?: BackendFactory,
  ): Promise<MemoryModel> {
    // Makes the core's jitter reproducible.
    Math.random = createSeededRandom(seed);
    const model = new MemoryModel(seed, KINDS[kind], createBackend);
    await model.run(list);
    model.report.assertNoViolations();
    return model;
  }

  test.each(COUNTEREXAMPLES)('regression: $description', async ({ seed, commands: list }) => {
    for (const kind of Object.keys(KINDS) as Kind[]) await expect(run(kind, seed, list)).resolves.toBeDefined();
  });

  test.each([
    ['polled', rounds('polledHistories')],
    ['queued', rounds('queuedHistories')],
  ] as const)(
    '%s: keeps mutual exclusion, increases tokens, returns correct results, reports losses in time and leaks nothing',
    async (kind, defaultRuns) => {
      const outcomeCounts = new Map<string, number>();
      const runs = getRunOptions(process.env, defaultRuns);
      const property = fc.property(fc.nat(), generateCommands(MEMORY_PARAMETERS, LENGTH), async (seed, list) => {
        const { report } = await run(kind, seed, list);
        for (const [outcome, times] of report.counts)
          outcomeCounts.set(outcome, (outcomeCounts.get(outcome) ?? 0) + times);
      });
      assertPassed(SPEC, kind, await checkProperty(property, runs));
      if (runs.numRuns >= 400) expect([...outcomeCounts.keys()]).toEqual(expect.arrayContaining(EXPECTED_OUTCOMES));
    },
    900_000,
  );

  const defects = { ...grantFaults, ...holdFaults };
  test.each<keyof typeof defects>([
    'a retried acquire is refused as busy',
    'tokens restart with every hold',
    'release ignores the owner',
    'leases never expire',
    'a release frees nothing',
    '`keepMs` is ignored',
  ])('detects a broken backend: %s', async (name) => {
    const createBackend: BackendFactory = (clock) =>
      Object.assign(defects[name]!.fault(new MemoryBackend(clock))(), { size: 0 });
    const property = fc.property(fc.nat(), generateCommands(MEMORY_PARAMETERS, LENGTH), async (seed, list) => {
      await run('polled', seed, list, createBackend);
    });
    const { failed, numRuns } = await checkProperty(property, { numRuns: 1_000, endOnFailure: true });
    expect({ failed, numRuns }).toMatchObject({ failed: true });
  });
});
