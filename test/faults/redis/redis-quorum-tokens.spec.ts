import { Redis } from 'ioredis';
import { createKeyNames } from '../../../lib/backends/redis/protocol/key-names.js';
import { LockOperations } from '../../../lib/backends/redis/protocol/lock.operations.js';
import { QuorumFixture } from '../../support/fixtures/quorum.fixture.js';

const MINUTE_MS = 60_000;
/** Each of the five restarts without data pauses new locks for 10 s. */
const TIMEOUT_MS = 5 * 10_000 + 30_000;

/** Tokens grow because any two majorities share a server, and every grant stores its last token on a majority. */
describe('quorum tokens across changing majorities', () => {
  let fixture: QuorumFixture;

  beforeEach(async () => {
    fixture = await QuorumFixture.open();
  }, 300_000);

  afterEach(() => fixture.close());

  it.each(['kept', 'lost'] as const)(
    'grow while each server in turn restarts with its data %s, with clocks minutes apart',
    async (data) => {
      const startedAt = Date.now();
      const client = fixture.client();
      await client.ping();
      await fixture.setClockAhead(1, 10 * MINUTE_MS);
      await fixture.setClockAhead(2, 3 * MINUTE_MS);
      await fixture.server(3).kill();
      const tokens: bigint[] = [];
      for (const [restarted, killed] of [
        [3, 1],
        [1, 2],
        [2, 3],
        [3, 1],
        [1, 2],
      ] as const) {
        const hold = await fixture.acquireEventually(client);
        tokens.push(hold.first, hold.first + 4n);
        await hold.release({ used: 5 });
        await fixture.server(restarted).restart(data);
        await fixture.server(killed).kill();
      }
      const last = await fixture.acquireEventually(client);
      tokens.push(last.first);
      expect(tokens).toEqual([...new Set(tokens)].sort((a, b) => (a < b ? -1 : 1)));
      expect(tokens[0]).toBeGreaterThan(BigInt((startedAt + 9 * MINUTE_MS) * 1000));
    },
    TIMEOUT_MS,
  );

  it('are returned if unused, but never reused', async () => {
    const client = fixture.client();
    await client.ping();
    // Every majority includes server 2. Its floor is far ahead of the clock, so only used tokens advance it.
    await fixture.setClockAhead(2, 5 * MINUTE_MS);
    await fixture.server(3).kill();
    let hold = await fixture.acquireEventually(client);
    for (const used of [1, 3, 0, 5, 2]) {
      const next = hold.first + BigInt(used);
      await hold.release({ used });
      hold = await fixture.acquireOrFail(client);
      expect(hold.first).toBe(next);
    }
  });

  it('are not raised on a server that has since granted the key to another owner', async () => {
    const client = new Redis(fixture.server(1).url);
    const operations = new LockOperations(() => client, { isCluster: false, gapMs: 0, wakeAddress: () => '' });
    const names = createKeyNames(fixture.key, `lock:${fixture.key}`);
    const { signal } = new AbortController();
    const request = { key: fixture.key, leaseMs: 10_000, turns: 1, mode: 'exclusive' as const, mayWait: false, signal };
    const result = await operations.acquire(names, { ...request, owner: 'present' }, 0);
    const block = { first: 2n ** 52n, count: 1 };
    expect(await operations.raise(names, 'former', block)).toBe(false);
    expect(result).toMatchObject({ granted: true, value: { text: await fixture.getLockValue(1) } });
    expect(await operations.raise(names, 'present', block)).toBe(true);
    expect(await fixture.getLockValue(1)).toBe(`${String(block.first)}.1.present`);
    client.disconnect();
  });
});
