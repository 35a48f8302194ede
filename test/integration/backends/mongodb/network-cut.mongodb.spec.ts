import { setTimeout as sleep } from 'node:timers/promises';
import { mongodb } from '../../../../lib/backends/mongodb/index.js';
import { OPERATION_TIMEOUT_MS } from '../../../../lib/core/contract/deadline.js';
import { Locker } from '../../../../lib/core/index.js';
import { TcpProxy } from '../../../support/proxy/tcp-proxy.js';
import { MongodbReplicaSet } from '../../../support/servers/mongodb-replica-set.js';
import { pollUntil } from '../../../support/timing/poll-until.js';

let server: MongodbReplicaSet;
let proxy: TcpProxy;
let locker: Locker;

beforeAll(async () => {
  server = await MongodbReplicaSet.start({ members: 1 });
  proxy = await TcpProxy.start(`${server.url}&directConnection=true`);
  locker = new Locker(mongodb({ url: proxy.url }));
}, 300_000);

afterAll(async () => {
  await proxy.heal();
  await locker.close();
  await proxy.close();
  await server.stop();
}, 60_000);

it('extends a lease with a renewal whose reply a network cut has delayed beyond its timeout', async () => {
  const lease = await locker.acquire('order');
  const getEnd = (): number => performance.now() + lease.remainingMs;
  const firstEnd = getEnd();

  // The cut begins with the first renewal, and none of its retries reaches the server.
  let requests = 0;
  const cut = await new Promise<{ remove(): void }>((resolve) => {
    proxy.filter((direction, chunk) => {
      if (direction === 'toClient' || !chunk.includes('lock:')) return chunk;
      if (++requests > 1) return undefined;
      resolve(proxy.blackhole('toClient'));
      return chunk;
    });
  });
  // Timers fire in order, so the renewal has timed out afterwards.
  await sleep(OPERATION_TIMEOUT_MS + 100);
  cut.remove();

  const hasChanged = () => Promise.resolve(lease.signal.aborted || getEnd() > firstEnd + 1_000);
  await pollUntil('the lease is extended or lost', hasChanged);
  expect(lease.state).toBe('suspect');
  await proxy.heal();
  await lease.release();
}, 60_000);

it('confirms a release with a read if only its reply is lost', async () => {
  const lease = await locker.acquire('invoice');
  let droppedReplies = 0;
  proxy.filter((direction, chunk) => {
    if (direction === 'toServer' || !chunk.includes('invoice') || droppedReplies > 0) return chunk;
    droppedReplies++;
    return undefined;
  });

  expect(await lease.release()).toEqual({ released: true });
  expect(droppedReplies).toBe(1);
}, 60_000);
