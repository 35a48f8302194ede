import { inspect } from 'node:util';
import { setImmediate } from 'node:timers/promises';
import { jest } from '@jest/globals';
import { Locker } from 'nestjs-locked/core';
import { redisQuorum } from 'nestjs-locked/redis';
import { QuorumNode } from '../../../lib/backends/redis/quorum/quorum.node.js';
import { isBusy } from '../../../lib/core/contract/backend.js';
import { LockBackendError } from '../../../lib/core/contract/errors.js';
import { pollUntil } from '../../support/timing/poll-until.js';
import { QuorumFixture } from '../../support/fixtures/quorum.fixture.js';
import { ADMIN, LOCKER, type RedisServer } from '../../support/servers/redis-server.js';

const OUTAGES: readonly [string, (server: RedisServer) => Promise<void>][] = [
  ['is down', (server) => server.kill()],
  [
    'is unresponsive',
    (server) => {
      server.signal('SIGSTOP');
      return Promise.resolve();
    },
  ],
];

/** No timer that is set from now on fires. */
const stopTimers = (): void =>
  void jest.useFakeTimers({
    doNotFake: ['nextTick', 'queueMicrotask', 'setImmediate', 'clearImmediate', 'clearTimeout', 'performance'],
  });

describe('a quorum of three Redis servers', () => {
  let fixture: QuorumFixture;

  beforeEach(async () => {
    fixture = await QuorumFixture.open();
  }, 300_000);

  afterEach(() => {
    jest.useRealTimers();
    jest.restoreAllMocks();
    return fixture.close();
  });

  async function expectBackendError(attempt: Promise<unknown>): Promise<LockBackendError> {
    const error: unknown = await attempt.then(
      () => 'no error',
      (reason: unknown) => reason,
    );
    expect(error).toBeInstanceOf(LockBackendError);
    return error as LockBackendError;
  }

  it.each(OUTAGES)('works without delay when one server %s', async (_description, outage) => {
    const [first, second] = [fixture.client(), fixture.client()];
    await Promise.all([first.ping(), second.ping()]);
    await outage(fixture.server(3));
    // A call that waited for the timeout of that server would never end.
    stopTimers();
    // With one key, a slow round would make the next one pause for other processes, which takes a timer.
    for (const key of ['a', 'b', 'c']) {
      const hold = await fixture.acquireOrFail(first, { key });
      expect(await fixture.tryAcquire(second, { key })).toMatchObject({ busy: true });
      expect(await hold.renew?.(10_000)).toBeGreaterThan(hold.deadline - 10_000);
      expect(await hold.release({ used: 1 })).toBe(true);
    }
  });

  it.each(OUTAGES)(
    'throws an error that names the failed servers when one is down and another %s',
    async (_description, outage) => {
      const client = fixture.client();
      await client.ping();
      const held = await fixture.acquireOrFail(client);
      await fixture.server(2).kill();
      await outage(fixture.server(3));
      const error = await expectBackendError(fixture.tryAcquire(client, { key: 'other', leaseMs: 1_000 }));
      expect(error.transient).toBe(true);
      const { errors } = error.cause as AggregateError;
      expect(errors.map(String).sort()).toEqual([
        expect.stringContaining(`node 2 (127.0.0.1:${String(fixture.server(2).port)}): Redis could not be reached`),
        expect.stringContaining(`node 3 (127.0.0.1:${String(fixture.server(3).port)}):`),
      ]);
      await expectBackendError(held.renew?.(10_000) ?? Promise.resolve());
      await pollUntil('the other key is deleted from server 1', async () => {
        const count = await fixture.server(1).administer((redis) => redis.exists('lock:other'));
        return count === 0;
      });
    },
  );

  it('fails immediately when a majority is known to be down, and reports the connection errors', async () => {
    const client = fixture.client();
    await client.ping();
    await fixture.server(1).kill();
    await fixture.server(3).kill();
    await pollUntil('both servers are known to be down', async () => {
      const { errors } = (await expectBackendError(fixture.tryAcquire(client))).cause as AggregateError;
      return errors.length === 2 && errors.every((error) => String(error).includes('ECONNREFUSED'));
    });
    // A command that waited for the next connection attempts would never end.
    stopTimers();
    for (let attempt = 0; attempt < 10; attempt++) await expectBackendError(fixture.tryAcquire(client));
  });

  it('renews a hold on a server whose late grant arrives together with the renewal', async () => {
    const holder = fixture.client();
    await holder.ping();
    const granted = Promise.withResolvers<void>();
    const delivery = Promise.withResolvers<void>();
    // The first server's own tokens must differ from those that the quorum chooses.
    await fixture.setClockAhead(2, 60_000);
    jest.spyOn(QuorumNode.prototype, 'acquire').mockImplementationOnce(async function (this: QuorumNode, request) {
      const reply = await this.acquire(request);
      granted.resolve();
      await delivery.promise;
      return reply;
    });
    const hold = await fixture.acquireOrFail(holder);
    await granted.promise;
    // The renewal now needs the first server.
    await fixture.server(3).kill();

    // The renewal is submitted after the quorum's tokens, and before their batch is sent.
    const submitted = Promise.withResolvers<void>();
    jest.spyOn(QuorumNode.prototype, 'raise').mockImplementationOnce(function (this: QuorumNode, ...args) {
      submitted.resolve();
      return this.raise(...args);
    });
    delivery.resolve();
    await submitted.promise;
    expect(await hold.renew?.(10_000)).not.toBe(false);
  });

  it('keeps a hold when one server restarts empty, and restores the hold on that server', async () => {
    const holder = fixture.client();
    await holder.ping();
    const hold = await fixture.acquireOrFail(holder);
    // A majority is enough for the grant, so a server that was still connecting gets the hold with a renewal.
    const readValues = () => Promise.all(([1, 2, 3] as const).map((server) => fixture.getLockValue(server)));
    await pollUntil('all servers have the hold', async () => {
      expect(await hold.renew?.(10_000)).not.toBe(false);
      return new Set(await readValues()).size === 1;
    });
    const values = await readValues();
    for (const lost of [1, 2, 3, 1] as const) {
      // An earlier contender gives the restarted servers no vote during their pauses, so it would have no majority.
      const contender = fixture.client();
      await contender.ping();
      await fixture.server(lost).restart('lost');
      expect(await contender.acquire(createContenderRequest())).toMatchObject({ busy: true });
      await pollUntil('the hold is restored on the server', async () => {
        // The value does not show that the hold counts this server again, so one more renewal follows it.
        const isRestored = (await fixture.getLockValue(lost)) === values[0];
        expect(await hold.renew?.(10_000)).not.toBe(false);
        expect(isBusy(await contender.acquire(createContenderRequest()))).toBe(true);
        return isRestored;
      });
    }
    expect(await hold.release({ used: 1 })).toBe(true);
    await fixture.acquireOrFail(fixture.client());

    function createContenderRequest() {
      const { signal } = new AbortController();
      return {
        ...{ key: fixture.key, owner: 'rival', leaseMs: 1_000, turns: 1, mode: 'exclusive' as const },
        ...{ mayWait: false, signal },
      };
    }
  });

  it('rolls back a late grant from a slow server, after a release and after a refusal', async () => {
    const client = fixture.client();
    await client.ping();
    await fixture.acquireOrFail(client).then((hold) => hold.release({ used: 1 }));
    fixture.server(3).signal('SIGSTOP');
    const hold = await fixture.acquireOrFail(client, { leaseMs: 60_000 });
    await hold.release({ used: 1 });
    const setForeignLock = (redis: { set(key: string, value: string): Promise<unknown> }) =>
      redis.set('lock:refused', 'x');
    await fixture.server(1).administer(setForeignLock);
    await fixture.server(2).administer(setForeignLock);
    expect(await fixture.tryAcquire(client, { key: 'refused', leaseMs: 60_000 })).toEqual({ busy: true });
    fixture.server(3).signal('SIGCONT');
    // These commands use the same connection, so they run after the delayed ones.
    const again = await fixture.acquireOrFail(client, { leaseMs: 60_000 });
    await again.release({ used: 1 });
    await pollUntil('both keys are deleted from server 3', () =>
      fixture.server(3).administer(async (redis) => (await redis.exists(`lock:${fixture.key}`, 'lock:refused')) === 0),
    );
  });

  it('rolls back and reports a short busy period when no owner has a majority', async () => {
    const client = fixture.client();
    await client.ping();
    await fixture.server(1).administer((redis) => redis.set(`lock:${fixture.key}`, 'foreign', 'PX', 60_000));
    await fixture.server(2).kill();
    const result = await fixture.tryAcquire(client);
    expect(isBusy(result) && result.remainingMs).toBeLessThan(2_000);
    await pollUntil('server 3 is free', async () => (await fixture.getLockValue(3)) === null);
  });

  it('serves all contenders even if they split the votes', async () => {
    const lockers = Array.from({ length: 6 }, () => new Locker(fixture.client(), { handOver: false }));
    let holders = 0;
    let served = 0;
    const contend = async (locker: Locker): Promise<void> => {
      for (let turn = 0; turn < 5; turn++) {
        await locker.using('split', { wait: '20s' }, async () => {
          expect(++holders).toBe(1);
          await setImmediate();
          holders--;
          served++;
        });
      }
    };
    await Promise.all(lockers.map(contend));
    await Promise.all(lockers.map((locker) => locker.close()));
    expect(served).toBe(30);
  });

  it('never exposes credentials in errors', async () => {
    const url = (server: RedisServer): string => server.url.replace(LOCKER.password, 'canary-of-locker');
    const quorum = redisQuorum(fixture.servers.map((server) => ({ url: url(server) })));
    const refused = await expectBackendError(fixture.tryAcquire(quorum));
    await quorum.close?.();
    await fixture.server(2).kill();
    await fixture.server(3).kill();
    const down = await expectBackendError(fixture.tryAcquire(fixture.client()));
    for (const error of [refused, down]) {
      const output = [inspect(error, { depth: 20, showHidden: true }), JSON.stringify(error), String(error)].join('\n');
      expect(output).toContain('127.0.0.1:');
      for (const secret of ['canary-of-locker', LOCKER.password, ADMIN.password]) expect(output).not.toContain(secret);
    }
    expect(inspect(refused, { depth: 20 })).toContain('WRONGPASS');
  });
});
