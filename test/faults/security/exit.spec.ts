import { askUntil } from '../../support/timing/ask-until.js';
import { runNode } from '../../support/processes/run-node.js';
import { STORE_NAMES, STORES } from '../../integration/security/stores.js';

interface Report {
  readonly refused: string;
  readonly lost: string;
  /** From the call of `app.close()` to its end, and from there to that of the process. */
  readonly closeMs: number;
  readonly exitMs: number;
  /** The largest delay of the process's timers meanwhile. */
  readonly delayMs: number;
}

const WITHIN_MS = 1_000;

async function closeAppOn(url: string): Promise<Report> {
  const { code, output } = await runNode(['test/faults/security/exit.child.mjs', url]);
  if (code !== 0) throw new Error(`The process ended with ${code}. It said:\n${output}`);
  return JSON.parse(output.trim().split('\n').at(-1) ?? '') as Report;
}

function expectEnd({ refused, lost, exitMs, delayMs }: Report): void {
  expect([refused, lost]).toEqual(['LOCK_SHUTDOWN', 'shutdown']);
  expect(exitMs).toBeLessThan(WITHIN_MS + delayMs);
}

describe('R28: a process whose application was closed, with a holder and a waiter in it, ends by itself within a second', () => {
  it('with locks in memory', async () => expectEnd(await closeAppOn('memory:?singleProcess=true')));

  it.each(STORE_NAMES)(
    'with locks in %s, and leaves nothing behind',
    async (name) => {
      const store = await STORES[name]();
      try {
        expectEnd(await closeAppOn(store.url));
        await askUntil(
          'all is closed and given back',
          async () => (await store.connections()) + (await store.residue()) === 0,
        );
      } finally {
        await store.stop();
      }
    },
    120_000,
  );
});
