/* These tests run a Locker with the default options on an IMITATION of a store, in virtual time. */
import { compareAndSwapBackend, type SwapResult } from '../../../../lib/backends/compare-and-swap/index.js';
import type { Hold } from '../../../../lib/core/contract/backend.js';
import { Locker } from '../../../../lib/core/index.js';
import { watchLateRenewals } from '../../../../lib/core/lease/late-renewal.js';
import { ImitationStore } from '../../../support/imitation-store.js';
import { advance, expectGrant, KEY, settle, useVirtualTime } from './fixtures.js';

/** A lease of 10 s, without the allowance for drift and the margin. */
const SAFE_MS = 8_900;

useVirtualTime();

/** Acquires a key, and stops all replies. Returns when the first renewal has timed out. */
async function timeOutRenewal() {
  const store = new ImitationStore();
  const pending: { sentAt: number; reply: (result: SwapResult) => void }[] = [];
  let isSilent = false;
  const backend = compareAndSwapBackend({
    name: 'imitation',
    read: (id) => (isSilent ? new Promise(() => undefined) : Promise.resolve(store.read(id))),
    swap: (request) =>
      new Promise((reply) => {
        if (isSilent) pending.push({ sentAt: performance.now(), reply });
        else reply(store.swap(request));
      }),
  });
  const lease = await settle(new Locker(backend, { heartbeat: false }).acquire(KEY));

  isSilent = true;
  await advance(7_000);
  return { lease, ...pending[0]! };
}

describe('the reply to a renewal that has timed out', () => {
  it('extends the lease from the time of its request, and leaves it suspect', async () => {
    const { lease, sentAt, reply } = await timeOutRenewal();

    reply({ outcome: 'applied' });

    await advance(sentAt + SAFE_MS - performance.now() - 1);
    expect(lease.state).toBe('suspect');
    await advance(2);
    expect(lease.signal.aborted).toBe(true);
  });

  it.each(['conflict', 'unknown'] as const)('extends nothing with the outcome %s', async (outcome) => {
    const { lease, reply } = await timeOutRenewal();
    const { remainingMs } = lease;

    reply({ outcome });

    await advance(remainingMs + 1);
    expect(lease.signal.aborted).toBe(true);
  });

  it('does not revive a lost lease', async () => {
    const { lease, reply } = await timeOutRenewal();
    await advance(lease.remainingMs + 1);

    reply({ outcome: 'applied' });

    await advance(1);
    expect([lease.state, lease.remainingMs]).toEqual(['lost', 0]);
  });
});

/** Like a tracer that names its spans, this throws a TypeError for a symbol. */
function getTraced(target: object, property: string): unknown {
  const span = { name: `hold.${property}`, value: Reflect.get(target, property) as unknown };
  return span.value;
}

it.each([
  ['a plain Proxy', {}],
  ['a tracing Proxy', { get: getTraced }],
])('can watch a hold that the application has wrapped in %s', async (_, handler) => {
  const store = new ImitationStore();
  const backend = compareAndSwapBackend({
    name: 'imitation',
    read: (id) => Promise.resolve(store.read(id)),
    swap: (request) => Promise.resolve(store.swap(request)),
  });
  const hold = new Proxy<Hold>(await settle(expectGrant(backend, { key: KEY })), handler);

  expect(() => watchLateRenewals(hold, () => undefined)).not.toThrow();
});
