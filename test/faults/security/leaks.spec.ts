import { runNode } from '../../support/processes/run-node.js';
import { askUntil } from '../../support/timing/ask-until.js';
import { type OwnStore, STORE_NAMES, STORES } from '../../integration/security/stores.js';
import { rounds } from '../../support/rounds.js';

/** `LOCKED_LEAK_CYCLES=100000 npx jest test/integration/security/leaks` for a long look. */
const CYCLES = Number(process.env['LOCKED_LEAK_CYCLES'] ?? rounds('leakCycles'));
/** 1 MB in 100,000 cycles. */
const MOST_BYTES_PER_CYCLE = 1024 ** 2 / 100_000;
/** A machine that is busy with others, and a store that is polled. */
const MS_PER_CYCLE = 20;
/** Of the child. */
const ATTEMPTS = 8;

/** Compiled code lies on the heap too, and comes and goes as V8 likes: here it is interpreted, and kept. */
const STEADY_HEAP = ['--expose-gc', '--no-opt', '--no-sparkplug', '--no-flush-bytecode'];

interface Report {
  readonly cycles: number;
  readonly bytesPerCycle: number;
  /** How often a wait was given up, ran out, was refused, and a lease was lost. */
  readonly refused: Readonly<Record<string, number>>;
  readonly counts: readonly { readonly held: number; readonly waiting: number }[];
  /** Listeners on a signal that outlives all, and on the process. */
  readonly onLasting: number;
  readonly onProcess: number;
  readonly inMemory: number;
}

async function cyclesOn(url: string): Promise<Report> {
  const bounds = [String(CYCLES), String(MOST_BYTES_PER_CYCLE)];
  const { code, output } = await runNode([...STEADY_HEAP, 'test/faults/security/leaks.child.mjs', url, ...bounds]);
  if (code !== 0) throw new Error(`The process ended with ${code}. It said:\n${output}`);
  return JSON.parse(output.trim().split('\n').at(-1) ?? '') as Report;
}

function expectNothingLeft(report: Report): void {
  const nobody = { held: 0, waiting: 0 };
  expect(report).toMatchObject({ counts: [nobody, nobody], onLasting: 0, onProcess: 0, inMemory: 0 });
  // All of it has happened, not only what goes well.
  for (const times of Object.values(report.refused)) expect(times).toBeGreaterThan(report.cycles / 10);
  expect(report.bytesPerCycle).toBeLessThan(MOST_BYTES_PER_CYCLE);
}

describe(`F61, R15, R16: ${CYCLES} cycles of taking, waiting, giving up and losing leave nothing behind`, () => {
  const bound = 60_000 + CYCLES * MS_PER_CYCLE * ATTEMPTS;

  it('in memory', async () => expectNothingLeft(await cyclesOn('memory:?singleProcess=true')), bound);

  describe.each(STORE_NAMES)('on %s', (name) => {
    let store: OwnStore;
    beforeAll(async () => {
      store = await STORES[name]();
    }, 120_000);
    afterAll(() => store.stop());

    it(
      'neither in the process nor in the store',
      async () => {
        const report = await cyclesOn(store.url);
        expectNothingLeft(report);
        await askUntil('every connection is closed', async () => (await store.connections()) === 0);
        await askUntil('nothing of the locks is left', async () => (await store.residue()) === 0);
      },
      bound,
    );
  });
});
