/*
 * The process exits on its own within a second after the application closes.
 */
import { LockService } from 'nestjs-locked';
import { boot } from '../../support/nest/application.js';
import { runNode } from '../../support/processes/run-node.js';
import { DEDICATED_BACKEND_NAMES, DEDICATED_BACKENDS } from '../../support/security/dedicated-backends.js';
import { pollUntil } from '../../support/timing/poll-until.js';

interface Report {
  readonly waiterCode: string;
  readonly lossReason: string;
  /** The duration of `app.close()`. */
  readonly closeMs: number;
  /** The time from the end of `app.close()` to the exit of the process. */
  readonly exitMs: number;
  /** The longest event loop delay during both periods. */
  readonly delayMs: number;
}

const MAX_EXIT_MS = 1_000;

async function closeAppOn(url: string, holder: 'stops' | 'hangs' = 'stops'): Promise<Report> {
  const { code, output } = await runNode(['test/faults/security/exit.child.mjs', url, holder]);
  if (code !== 0) throw new Error(`The child process exited with code ${code}. Output:\n${output}`);
  return JSON.parse(output.trim().split('\n').at(-1) ?? '') as Report;
}

function expectCleanExit({ waiterCode, lossReason, exitMs, delayMs }: Report): void {
  expect([waiterCode, lossReason]).toEqual(['LOCK_SHUTDOWN', 'shutdown']);
  expect(exitMs).toBeLessThan(MAX_EXIT_MS + delayMs);
}

describe('the process exits within a second of closing an application with a holder and a waiter', () => {
  it('on the memory backend', async () => expectCleanExit(await closeAppOn('memory:?singleProcess=true', 'hangs')));

  it.each(DEDICATED_BACKEND_NAMES)(
    'on %s, leaving no connections, and only the lock of a holder that has not stopped',
    async (name) => {
      const backend = await DEDICATED_BACKENDS[name]();
      try {
        expectCleanExit(await closeAppOn(backend.url));
        await pollUntil(
          'all connections are closed and all locks are released',
          async () => (await backend.countConnections()) + (await backend.countLeftovers()) === 0,
        );

        const other = await boot({}, { backend: backend.url });
        try {
          expectCleanExit(await closeAppOn(backend.url, 'hangs'));
          expect(await other.get(LockService).using('held', { wait: 0, onBusy: () => 'busy' }, () => 'free')).toBe(
            'busy',
          );
        } finally {
          await other.close();
        }
      } finally {
        await backend.stop();
      }
    },
    120_000,
  );
});
