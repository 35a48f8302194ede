import { promiseHooks } from 'node:v8';
import { memory } from '../../../lib/backends/memory/index.js';
import { getFindings } from '../../../lib/core/diagnostics/strict-mode.js';
import { Locker, type LockerOptions } from '../../../lib/core/index.js';
import { refusalOf } from '../../support/refusal-of.js';

const lockers: Locker[] = [];
afterEach(() => Promise.all(lockers.splice(0).map((locker) => locker.close())));

function createLocker(options?: LockerOptions, backend = memory({ singleProcess: true })): Locker {
  const locker = new Locker(backend, options);
  lockers.push(locker);
  return locker;
}

/** An imitation of a backend that finds an unsafe setting during its first request for a key. */
function createUnsafeBackend() {
  const backend = memory({ singleProcess: true });
  const acquire = backend.acquire.bind(backend);
  backend.acquire = async (request) => {
    const reply = await acquire(request);
    getFindings(backend).set('redis-eviction', 'The server is unsafe.');
    return reply;
  };
  return backend;
}

const lockOnce = (locker: Locker): Promise<string> => locker.using('key', () => 'locked');

describe('a Locker without the option `strict`', () => {
  it('refuses the request that finds an unsafe setting, and every later one', async () => {
    const locker = createLocker(undefined, createUnsafeBackend());
    for (const call of [lockOnce, lockOnce, () => locker.ping(), () => locker.getClaim('document')]) {
      await expect(call(locker)).rejects.toMatchObject(refusalOf('redis-eviction'));
    }
  });

  it('shows the option that accepts the risk, and leaves the key free', async () => {
    const backend = createUnsafeBackend();
    await expect(lockOnce(createLocker(undefined, backend))).rejects.toThrow(
      'nestjs-locked refuses the following: The server is unsafe. To accept the risk instead, ' +
        "pass `strict: { allow: ['redis-eviction'] }` to LockModule, new Locker() or provideFakeLocks().",
    );
    expect(await lockOnce(createLocker({ strict: { allow: ['redis-eviction'] }, wait: '2s' }, backend))).toBe('locked');
  });

  it('creates as many promises for a lock as with `strict: false`', async () => {
    const countPromises = async (locker: Locker): Promise<number> => {
      await lockOnce(locker);
      let count = 0;
      const stop = promiseHooks.onInit(() => (count += 1)) as () => void;
      await lockOnce(locker).finally(stop);
      return count;
    };

    const expected = await countPromises(createLocker({ strict: false }));
    expect(expected).toBeGreaterThan(0);
    expect(await countPromises(createLocker())).toBe(expected);
  });
});
