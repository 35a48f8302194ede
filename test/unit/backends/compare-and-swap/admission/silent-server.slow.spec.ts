/* A server or a shard that does not reply. The server is an IMITATION, and time is virtual. */
import type { Lease } from '../../../../../lib/core/index.js';
import { watch } from '../../../../support/core/fixture.js';
import { Calls } from '../calls.js';
import { advance } from '../fixtures.js';
import {
  countLost,
  holdLeases,
  locker,
  server,
  shortCall,
  start,
  TIMEOUT_MS,
  useRepeatableRuns,
  WAIT_MS,
} from './load.fixture.js';

useRepeatableRuns();

describe('a stall of 3 s', () => {
  it('costs none of 500 leases, although the server then serves requests that have timed out', async () => {
    await start(300, {}, 20);
    const leases: Promise<Lease>[] = [];
    while (leases.length < 500) {
      leases.push(locker.acquire(`key ${leases.length}`));
      if (leases.length % 10 === 0) await advance(60);
    }
    await advance(5_000);

    server.stall(3_000);
    await advance(20_000);

    expect(countLost(await Promise.all(leases))).toBe(0);
  });
});

describe('an outage of 4 s', () => {
  it('costs none of 1,000 leases', async () => {
    await start(2_000);
    const leases = await holdLeases(1_000);
    // The outage begins just before the first renewals.
    await advance(1_800);
    server.isSilent = true;
    await advance(4_000);
    server.isSilent = false;
    await advance(7_000);
    expect(countLost(leases)).toBe(0);
  });

  // A known limit: a delayed renewal that is sent as a late probe can miss the end of the outage with all its retries.
  // Sending all delayed renewals as soon as the server is silent would cure it, but would cost an overloaded server its
  // leases in every stall. See "loses no lease if the server stalls for 1.2 s".
  it.each([3_200, 3_400])('that begins %d ms after their grant costs at most 1 %% of 1,000 leases', async (startMs) => {
    await start(2_000);
    const grantedAt = performance.now();
    const leases = await holdLeases(1_000);
    await advance(grantedAt + startMs - performance.now());
    server.isSilent = true;
    await advance(4_000);
    server.isSilent = false;
    await advance(7_000);
    expect(countLost(leases)).toBeLessThanOrEqual(10);
  });
});

describe('a server with a shard that hangs', () => {
  it('serves the keys of its other shards', async () => {
    await start(10_000);
    server.silentShard = 'silent';
    const healthy = new Calls();
    for (let step = 0; step < 60; step++) {
      new Calls().addMany(3, (key) => shortCall(`silent ${key}`));
      healthy.addMany(7, shortCall);
      await advance(100);
    }
    await advance(2 * TIMEOUT_MS);
    expect(healthy.counts).toEqual({ served: 420 });
    expect(healthy.getDurations('served').max).toBeLessThan(TIMEOUT_MS);
  });

  it('does not keep a release waiting behind the requests that hang, even if no call follows', async () => {
    await start(10_000);
    const [lease] = await holdLeases(1);
    server.silentShard = 'silent';
    new Calls().addMany(40, (key) => shortCall(`silent ${key}`));
    await advance(0);
    const release = watch(lease!.release());
    await advance(300);
    expect(release.state).toBe('done');
    await advance(WAIT_MS + TIMEOUT_MS);
  });

  it('serves them without delay if more requests hang than the limit allows', async () => {
    await start(10_000);
    server.silentShard = 'silent';
    new Calls().addMany(60, (key) => shortCall(`silent ${key}`));
    await advance(200);
    const healthy = await new Calls().addEvenly(50, 3, (key) => locker.using(key, { wait: '1s' }, () => undefined));
    await advance(2 * TIMEOUT_MS);
    expect(healthy.counts).toEqual({ served: 150 });
    expect(healthy.getDurations('served').max).toBeLessThan(100);
  });
});
