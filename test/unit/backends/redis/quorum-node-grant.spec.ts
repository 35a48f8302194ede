import { setImmediate } from 'node:timers/promises';
import { NodeGrant } from '../../../../lib/backends/redis/quorum/node-grant.js';
import type { QuorumNode } from '../../../../lib/backends/redis/quorum/quorum.node.js';
import type { AcquireRequest } from '../../../../lib/core/contract/backend.js';
import { Gate } from '../../../support/gate.js';

const BLOCK = { first: 1n, count: 1 };
const LEASE_MS = 10_000;

it('keeps the lock that a restarted server has granted again, in spite of a late reply about the lost one', async () => {
  const lateReply = new Gate();
  const renewals = [lateReply.opened.then(() => false), Promise.resolve(false), Promise.resolve(1)];
  const grant = () => Promise.resolve({ granted: true, sentAt: 0 });
  const node = {
    inFlight: { add: () => undefined, get: () => undefined },
    assertConnected: () => undefined,
    acquire: grant,
    rejoin: grant,
    raise: () => Promise.resolve(true),
    createLock: () => ({ renew: () => renewals.shift(), forget: () => undefined }),
  };
  const nodeGrant = new NodeGrant(node as unknown as QuorumNode, { key: 'k', owner: 'o' } as AcquireRequest);
  await nodeGrant.raise(BLOCK);

  const late = nodeGrant.renew(LEASE_MS);
  expect(await nodeGrant.renew(LEASE_MS)).toBe(false);
  nodeGrant.rejoin(LEASE_MS, BLOCK);
  await setImmediate();
  lateReply.open();

  expect([await late, await nodeGrant.renew(LEASE_MS)]).toEqual([false, true]);
});
