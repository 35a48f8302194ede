// The client's own transaction is the reference for `transaction: true`, except where the manual says otherwise.
import { Child } from '../../../support/processes/child.js';
import { rounds, SEED } from '../../../support/rounds.js';
import { type Comparison, findDifferences } from './differences.js';

const FOLDER = './test/faults/fencing/differential';
const SEED_COUNT = Number(process.env['DIFFERENTIAL_SEEDS'] ?? rounds('differentialSeeds'));

export const TIMEOUT_MS = 120_000 + 5_000 * SEED_COUNT;

export interface Configuration {
  readonly client: string;
  /** Further options of `LockModule`. */
  readonly moduleOptions?: object;
  /** The fenced programs use the injected client instead of `currentTransaction()`. */
  readonly usesInjected?: boolean;
  /** Nested steps join the enclosing transaction of nestjs-cls. */
  readonly lacksSavepoints?: boolean;
}

export async function expectNoDifferences(run: Configuration & { url: string; adminUrl?: string }): Promise<void> {
  const { DIFFERENTIAL_BUILD: build, DIFFERENTIAL_PROGRAM: program } = process.env;
  const seeds = Array.from({ length: SEED_COUNT }, (_, i) => SEED + i);
  const settings = JSON.stringify({ ...run, seeds, program });
  const child = new Child<Comparison[]>(`${FOLDER}/differential.child.mjs`, [settings], {
    execArgv: ['--no-warnings', '--expose-gc', ...(build ? [`--import=${FOLDER}/other-build.entry.mjs`] : [])],
    silent: true,
  });
  await child.exited;
  const comparisons = await child.receive();
  expect(comparisons).not.toHaveLength(0);

  const differences = comparisons.flatMap((comparison) => findDifferences(comparison, run));
  if (differences.length > 0) throw new Error(differences.join('\n'));
  if (program) return;
  // A broken step would fail in the same way on both sides. The first program has every step that should succeed.
  expect(comparisons[0]?.own).toMatchObject({ outcome: { returned: 'the result' }, rows: { orders: [{}, {}] } });
  const stale = comparisons.filter((each) => each.program.start?.endsWith('stale'));
  expect(new Set(stale.map(({ fenced }) => fenced.outcome.error))).toEqual(new Set(['StaleTokenError']));
}
