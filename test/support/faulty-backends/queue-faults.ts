import { EventEmitter, once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  type AcquireRequest,
  type Busy,
  type Hold,
  isBusy,
  type LockBackend,
} from '../../../lib/core/contract/backend.js';
import { deadlineOf } from '../../../lib/core/contract/deadline.js';
import { clientFault, type Fault, type Faults, overrideHolds, holdFault, renew } from './fault.js';
import { FifoBackend } from './fifo-backend.js';

/** A fault that overrides members of a backend with a queue. */
function queueFault(overrides: (queue: LockBackend, backend: LockBackend) => Partial<LockBackend>): Fault {
  return (base) => clientFault((queue) => overrides(queue, base))(new FifoBackend(base));
}

/** Puts a correct queue in front of a faulty backend. */
function behindQueue(fault: Fault): Fault {
  return (base) => {
    const queue = new FifoBackend(fault(base)());
    return () => queue;
  };
}

/** A fault that replaces the way in which a queue calls `onQueued`. */
function onQueuedFault(onQueued: (request: AcquireRequest) => void): Fault {
  return queueFault((queue) => ({
    acquire: (request) =>
      queue.acquire({
        ...request,
        onQueued: () => {
          onQueued(request);
        },
      }),
  }));
}

class LifoBackend extends FifoBackend {
  protected override getEntries(key: string): ReturnType<FifoBackend['getEntries']> {
    return super.getEntries(key).reverse();
  }
}

const BUSY: Busy = { busy: true };

/** Returns a made-up hold, as from a backend that did not check whether the key is free. */
function createUncheckedHold({ leaseMs }: AcquireRequest): Hold {
  const deadline = deadlineOf(performance.now(), leaseMs);
  return { first: 1n, count: 1, deadline, release: () => Promise.resolve(true) };
}

export const queueFaults: Faults = {
  'every client has its own queue': {
    fault: (base) => () => new FifoBackend(base),
    rules: ['a release grants the key to a waiter', 'grants the key in request order across all clients'],
  },
  'the newest waiter is served first': {
    fault: (base) => {
      const stack = new LifoBackend(base);
      return () => stack;
    },
    rules: ['grants the key in request order across all clients'],
  },
  'a new request overtakes the waiters': {
    fault: queueFault((queue, backend) => ({
      acquire: async (request) => {
        const { key, owner } = request;
        const result = await backend.acquire(request);
        if (isBusy(result)) return queue.acquire(request);
        // This no-op abandon makes the queue serve its waiters, but too late: a new request may already have the key.
        const release: Hold['release'] = async (releaseRequest) => {
          try {
            return await result.release(releaseRequest);
          } finally {
            await queue.abandon(key, owner);
          }
        };
        return { ...result, release };
      },
    })),
    rules: ['a holder that releases and acquires again queues behind existing waiters'],
  },
  'a cancelled waiter stays in the queue': {
    fault: queueFault((queue) => ({
      acquire: (request) => {
        const { signal } = new AbortController();
        return Promise.race([queue.acquire({ ...request, signal }), once(request.signal, 'abort').then(() => BUSY)]);
      },
    })),
    rules: ['a cancelled waiter is skipped, and its successor still waits for the release'],
  },
  'a cancellation grants a held key to the next waiter': {
    fault: queueFault((queue) => {
      const left = new EventEmitter();
      return {
        acquire: (request) => {
          request.signal.addEventListener('abort', () => void left.emit('left'));
          const wrongGrant = once(left, 'left').then(() =>
            request.signal.aborted ? BUSY : createUncheckedHold(request),
          );
          return Promise.race([queue.acquire(request), wrongGrant]);
        },
      };
    }),
    rules: ['a cancelled waiter is skipped, and its successor still waits for the release'],
  },
  'a cancelled waiter drops a grant that is in flight': {
    fault: queueFault((queue) => ({
      acquire: async (request) => {
        const result = await queue.acquire(request);
        return request.signal.aborted ? { busy: true } : result;
      },
    })),
    rules: ['the next waiter gets the key when a grant races with a cancellation'],
  },
  'abandon releases holds but leaves waiters in the queue': {
    fault: queueFault((_, backend) => ({ abandon: (key, owner) => backend.abandon(key, owner) })),
    rules: ['abandon removes a waiter from the queue'],
  },
  'waiters are woken by a release but not by an expiry': {
    fault: behindQueue(
      clientFault((base) => ({
        acquire: async (request) => {
          const result = await base.acquire(request);
          return isBusy(result) ? { busy: true } : result;
        },
      })),
    ),
    rules: [
      'a waiter gets the key when the lease expires, and not earlier',
      'a waiter gets the key when `keepMs` has elapsed, and not earlier',
    ],
  },
  'a waiter gets the key before the lease has expired': {
    fault: behindQueue(
      clientFault((base) => ({ acquire: (request) => base.acquire({ ...request, leaseMs: request.leaseMs / 2 }) })),
    ),
    rules: ['a waiter gets the key when the lease expires, and not earlier'],
  },
  'a waiter gets the key before `keepMs` has elapsed': {
    fault: behindQueue(holdFault((hold) => ({ release: ({ used }) => hold.release({ used }) }))),
    rules: ['a waiter gets the key when `keepMs` has elapsed, and not earlier'],
  },
  'deadlines after waiting are computed from the arrival of the grant': {
    fault: queueFault((queue) => ({
      acquire: overrideHolds(queue, async (_, { mayWait, leaseMs }) => {
        if (!mayWait) return {};
        await sleep(leaseMs / 2);
        return { deadline: deadlineOf(performance.now(), leaseMs) };
      }),
    })),
    rules: ['the deadline of a grant after waiting is before the expiry in the backend'],
  },
  'a renewal is capped at the original lease': {
    fault: queueFault((queue) => ({
      acquire: overrideHolds(queue, (hold, { leaseMs }) => ({
        renew: (renewedMs) => renew(hold, Math.min(renewedMs, leaseMs)),
      })),
    })),
    rules: ['a grant after waiting can be renewed to a longer lease'],
  },
  'a waiter is dropped after waiting for one lease': {
    fault: queueFault((queue) => ({
      acquire: (request) => {
        const signal = AbortSignal.any([request.signal, AbortSignal.timeout(request.leaseMs)]);
        return queue.acquire({ ...request, signal });
      },
    })),
    rules: ['a waiter stays in the queue for longer than its own lease'],
  },
  '`onQueued` is never called': {
    fault: onQueuedFault(() => undefined),
    rules: ['calls `onQueued` once, when the request has entered the queue'],
  },
  '`onQueued` is called twice': {
    fault: onQueuedFault((request) => {
      request.onQueued?.();
      request.onQueued?.();
    }),
    rules: ['calls `onQueued` once, when the request has entered the queue'],
  },
  '`onQueued` is called before the backend has replied': {
    fault: queueFault((queue) => ({
      acquire: (request) => {
        request.onQueued?.();
        return queue.acquire({ ...request, onQueued: () => undefined });
      },
    })),
    rules: ['calls `onQueued` once, when the request has entered the queue'],
  },
};
