/*
 * Cycles with waits, aborts and lost locks leave no listener, key, row, znode or connection behind. The heap grows by
 * less than 11 bytes per cycle.
 */
import { runNode } from '../../support/processes/run-node.js';
import { oneInQuickRun, rounds } from '../../support/rounds.js';
import {
  type DedicatedBackend,
  DEDICATED_BACKEND_NAMES,
  DEDICATED_BACKENDS,
} from '../../support/security/dedicated-backends.js';
import { pollUntil } from '../../support/timing/poll-until.js';

/** For a longer run on every backend: `LOCKED_ALL_ROUNDS=1 LOCKED_LEAK_CYCLES=100000 npx jest test/faults/security/leaks`. */
const CYCLES = Number(process.env['LOCKED_LEAK_CYCLES'] ?? rounds('leakCycles'));
/** 1 MB in 100,000 cycles. */
const MAX_BYTES_PER_CYCLE = 1024 ** 2 / 100_000;
/** The time budget per cycle. It allows for a busy machine and a backend that polls. */
const MS_PER_CYCLE = 20;
/** Must match `ATTEMPTS` in leaks.child.mjs. */
const ATTEMPTS = 8;

/**
 * V8 allocates and frees compiled code on the heap unpredictably. With these flags it only interprets, and keeps the
 * bytecode. It also compiles each function in advance, or a path that rarely runs would grow the heap for a long time.
 */
const STEADY_HEAP_FLAGS = [
  '--expose-gc',
  '--no-opt',
  '--no-maglev',
  '--no-sparkplug',
  '--no-flush-bytecode',
  '--no-lazy',
  '--no-lazy-feedback-allocation',
];

interface Report {
  readonly cycles: number;
  readonly bytesPerCycle: number;
  /** The number of aborts, timeouts, busy keys and lost leases, by error code. */
  readonly errorCounts: Readonly<Record<string, number>>;
  readonly counts: readonly { readonly held: number; readonly waiting: number }[];
  /** The number of listeners left on a long-lived abort signal. */
  readonly signalListeners: number;
  /** The number of listeners added to `process`. */
  readonly processListeners: number;
  /** The number of entries left in the memory backend. */
  readonly memoryEntries: number;
}

async function runCycles(url: string): Promise<Report> {
  const limits = [String(CYCLES), String(MAX_BYTES_PER_CYCLE)];
  const { code, output } = await runNode([
    ...STEADY_HEAP_FLAGS,
    'test/faults/security/leaks.child.mjs',
    url,
    ...limits,
  ]);
  if (code !== 0) throw new Error(`The child process exited with code ${code}. Output:\n${output}`);
  return JSON.parse(output.trim().split('\n').at(-1) ?? '') as Report;
}

function expectNoLeaks(report: Report): void {
  const idle = { held: 0, waiting: 0 };
  expect(report).toMatchObject({ counts: [idle, idle], signalListeners: 0, processListeners: 0, memoryEntries: 0 });
  // Verify that the run covered every error path, not only successful calls.
  for (const times of Object.values(report.errorCounts)) expect(times).toBeGreaterThan(report.cycles / 10);
  expect(report.bytesPerCycle).toBeLessThan(MAX_BYTES_PER_CYCLE);
}

describe(`F61: ${CYCLES} cycles of acquiring, waiting, aborting and losing locks leak nothing`, () => {
  const timeoutMs = 60_000 + CYCLES * MS_PER_CYCLE * ATTEMPTS;

  it('on the memory backend', async () => expectNoLeaks(await runCycles('memory:?singleProcess=true')), timeoutMs);

  describe.each(oneInQuickRun(DEDICATED_BACKEND_NAMES.indexOf('redis'), DEDICATED_BACKEND_NAMES))('on %s', (name) => {
    let backend: DedicatedBackend;
    beforeAll(async () => {
      backend = await DEDICATED_BACKENDS[name]();
    }, 120_000);
    afterAll(() => backend.stop());

    it(
      'in the process or in the backend',
      async () => {
        const report = await runCycles(backend.url);
        expectNoLeaks(report);
        await pollUntil('every connection is closed', async () => (await backend.countConnections()) === 0);
        await pollUntil('the backend is clean', async () => (await backend.countLeftovers()) === 0);
      },
      timeoutMs,
    );
  });
});
