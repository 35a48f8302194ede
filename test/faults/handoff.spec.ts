import type { Contender, WorkRun } from '../support/processes/contender.js';
import { blackhole } from '../support/proxy/toxics.js';
import { HANDOFF_BACKENDS, type HandoffFixture, startHandoffFixture } from '../support/fixtures/handoff.fixture.js';

const WAIT = { wait: '60s' } as const;

function overlaps(first: WorkRun, second: WorkRun): boolean {
  if (!first.startedAt || !second.startedAt) return false;
  return BigInt(first.startedAt) < BigInt(second.endedAt!) && BigInt(second.startedAt) < BigInt(first.endedAt!);
}

/** Three processes: A holds the key, B is next, and C waits behind B. */
describe.each(HANDOFF_BACKENDS)('%s: handoff to a waiting process', (name) => {
  let backend: HandoffFixture;
  beforeEach(async () => {
    backend = await startHandoffFixture(name);
  }, 120_000);
  afterEach(() => backend.fixture.stop());

  /** Queues B and C behind A. `release` hands the key to B, and returns both runs. */
  async function queueUp(startB: (b: Contender) => Promise<WorkRun>, urlOfB?: string) {
    const { fixture } = backend;
    const [a, b, c] = await Promise.all([fixture.contender(), fixture.contender(urlOfB), fixture.contender()]);
    // A first handoff opens B's connections and prepares its statements, as in a process that has been running for a
    // while.
    await a.acquire('warm-up', {});
    await Promise.all([b.work('warm-up', WAIT), backend.untilQueued('warm-up', 1).then(() => a.release())]);
    await a.acquire('order', { lease: '60s' });
    const runOfB = startB(b);
    await backend.untilQueued('order', 1);
    const runOfC = c.work('order', WAIT);
    await backend.untilQueued('order', 2);
    const release = async (): Promise<[WorkRun, WorkRun]> => {
      await a.release();
      return await Promise.all([runOfB, runOfC]);
    };
    return { release };
  }

  it('never overlaps B and C when B receives notifications but its connections are dead', async () => {
    const proxy = await backend.fixture.proxy();
    const { release } = await queueUp((b) => b.work('order', WAIT, backend.provisionalMs + 1_500), proxy.url);
    proxy.applyToExisting(blackhole(), 'toServer');
    const [b, c] = await release();
    expect(overlaps(b, c)).toBe(false);
    expect(b.outcome).toBe(b.startedAt ? 'resolved' : 'LOCK_BACKEND');
    expect(c.outcome).toBe('resolved');
  }, 90_000);

  it('keeps a 60 s lease when B blocks the event loop right after its grant', async () => {
    const blockMs = name === 'redis' ? 5_500 : 2_400;
    const { release } = await queueUp((b) => b.work('order', { ...WAIT, lease: '60s' }, blockMs));
    const [b, c] = await release();
    expect([b.outcome, c.outcome]).toEqual(['resolved', 'resolved']);
    expect(b.remainingMs).toBeGreaterThan(30_000);
    expect(BigInt(c.startedAt!)).toBeGreaterThan(BigInt(b.endedAt!));
    expect(BigInt(c.token!)).toBeGreaterThan(BigInt(b.token!));
  }, 90_000);
});
