import fc from 'fast-check';
import { MemoryBackend } from '../../../lib/backends/memory/index.js';
import { seeded } from '../../support/random.js';
import { grantFaults } from '../../unit/testing/grant-faults.js';
import { holdFaults } from '../../unit/testing/hold-faults.js';
import { type Command, commands } from './commands.js';
import { FOUND } from './found.js';
import { POLLED, QUEUED } from './member.js';
import { type MakeStore, MemoryModel, SCALES } from './memory.model.js';
import { assertPassed, runsOf } from './replay.js';
import { rounds } from '../../support/rounds.js';

const SPEC = 'test/faults/model/memory.spec.ts';
const LENGTH = { minLength: 5, maxLength: 25 };
const KINDS = { polled: POLLED, queued: QUEUED } as const;
type Kind = keyof typeof KINDS;
/** What the runs together must have seen: runs in which nothing happened prove nothing. */
const SEEN = [
  ...['granted', 'busy', 'LOCK_BUSY', 'LOCK_TIMEOUT', 'LOCK_ABORTED', 'LOCK_BACKEND', 'LOCK_SHUTDOWN'],
  ...['lost: expired', 'lost: taken', 'lost: maxHold', 'lost: shutdown'],
];

describe('model: any commands to several processes on a store in memory, in any order of arrival', () => {
  const { random } = Math;
  afterEach(() => {
    Math.random = random;
  });

  async function run(kind: Kind, order: number, list: readonly Command[], make?: MakeStore): Promise<MemoryModel> {
    // Core's jitter.
    Math.random = seeded(order);
    const model = new MemoryModel(order, KINDS[kind], make);
    await model.run(list);
    model.verdicts.assertKept();
    return model;
  }

  test.each(FOUND)('found before: $what', async ({ order, commands: list }) => {
    for (const kind of Object.keys(KINDS) as Kind[]) await expect(run(kind, order, list)).resolves.toBeDefined();
  });

  test.each([
    ['polled', rounds('polledHistories')],
    ['queued', rounds('queuedHistories')],
  ] as const)(
    '%s: exclusion, growing tokens, honest answers, losses told in time, and nothing remains',
    async (kind, usual) => {
      const seen = new Map<string, number>();
      const runs = runsOf(process.env, usual);
      const property = fc.asyncProperty(fc.nat(), commands(SCALES, LENGTH), async (order, list) => {
        const { verdicts } = await run(kind, order, list);
        for (const [what, times] of verdicts.counts) seen.set(what, (seen.get(what) ?? 0) + times);
      });
      assertPassed(SPEC, kind, await fc.check(property, runs));
      if (runs.numRuns >= 400) expect([...seen.keys()]).toEqual(expect.arrayContaining(SEEN));
    },
    900_000,
  );

  const wrong = { ...grantFaults, ...holdFaults };
  test.each<keyof typeof wrong>([
    'a repeated acquire finds itself busy',
    'tokens start again with every hold',
    'release does not look at the owner',
    'leases never end',
    'a release frees nothing',
    '`keepMs` is ignored',
  ])('teeth: a wrong store is found: %s', async (name) => {
    const make: MakeStore = (clock) => Object.assign(wrong[name]!.fault(new MemoryBackend(clock))(), { size: 0 });
    const property = fc.asyncProperty(fc.nat(), commands(SCALES, LENGTH), async (order, list) => {
      await run('polled', order, list, make);
    });
    const { failed, numRuns } = await fc.check(property, { numRuns: 1_000, endOnFailure: true });
    expect({ failed, numRuns }).toMatchObject({ failed: true });
  });
});
