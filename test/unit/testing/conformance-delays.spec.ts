import { setTimeout as sleep } from 'node:timers/promises';
import { MemoryBackend } from '../../../lib/backends/memory/memory.backend.js';
import { type AcquireRequest, isBusy, type LockBackend } from '../../../lib/core/contract/backend.js';
import { describeLockBackend } from '../../../lib/testing/index.js';

const DELAY_MS = 400;
const SHORT_LEASE_RULE = 'reports an accurate `remainingMs`, if it reports one';
const LONG_LEASE_RULE = 'returns busy to every other owner while the key is held';

const pauseProcess = (): unknown => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, DELAY_MS);
const delayReply = (): Promise<void> => sleep(DELAY_MS);

function runRule(rule: string, backend: LockBackend, leaseMs?: number): Promise<void> | undefined {
  const rules = new Map<string, () => Promise<void>>();
  describeLockBackend(
    'under test',
    () => Promise.resolve({ open: () => backend, close: () => Promise.resolve(), leaseMs }),
    {
      describe: (_name, body) => body(),
      it: (name, body) => rules.set(name, body),
    },
  );
  return rules.get(rule)?.();
}

/** A correct backend, with a delay after each grant or release. */
class DelayedBackend extends MemoryBackend {
  constructor(
    private readonly step: 'grant' | 'release',
    private readonly delay: () => unknown,
  ) {
    super();
  }

  override async acquire(request: AcquireRequest): ReturnType<LockBackend['acquire']> {
    const hold = await super.acquire(request);
    if (isBusy(hold)) return hold;
    if (this.step === 'grant') {
      await this.delay();
      return hold;
    }
    const release = hold.release.bind(hold);
    return Object.assign(hold, {
      release: (...args: Parameters<typeof release>) => release(...args).finally(this.delay),
    });
  }
}

/** Grants every request, because each one gets its own key. */
class DoubleGrantingBackend extends DelayedBackend {
  override acquire(request: AcquireRequest): ReturnType<LockBackend['acquire']> {
    return super.acquire({ ...request, key: request.owner });
  }
}

describe('the conformance suite', () => {
  describe.each([
    ['grant', SHORT_LEASE_RULE],
    ['release', '`keepMs` blocks the key for every owner, then frees it'],
  ] as const)('names a delay after a %s', (step, rule) => {
    it('if the process was paused', async () => {
      const result = runRule(rule, new DelayedBackend(step, pauseProcess));
      await expect(result).rejects.toThrow(/^The test is inconclusive, because .* for \d{3,} ms.* raise `leaseMs`/);
      await expect(result).rejects.not.toThrow('granted the key');
    });

    it('if the reply was late', async () => {
      await expect(runRule(rule, new DelayedBackend(step, delayReply))).rejects.toThrow(/inconclusive.* for \d{3,} ms/);
    });
  });

  it('reports a double grant if no lease of the test can expire during the delay', async () => {
    const backend = new DoubleGrantingBackend('grant', delayReply);
    await expect(runRule(LONG_LEASE_RULE, backend)).rejects.toThrow(/^the backend granted the key/);
  });

  it('reports a double grant if the delay is short compared with the lease', async () => {
    const backend = new DoubleGrantingBackend('grant', delayReply);
    await expect(runRule(SHORT_LEASE_RULE, backend, 30_000)).rejects.toThrow(/^the backend granted the key/);
  });
});
