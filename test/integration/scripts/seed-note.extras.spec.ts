import { runFixture } from './run-fixture.js';

const TIMEOUT_MS = 120_000;

/** By default, this is a full run with a random seed. */
async function run(env: NodeJS.ProcessEnv) {
  const { code, output } = await runFixture('seed-note/failing', {
    LOCKED_ALL_ROUNDS: '1',
    LOCKED_SEED: '',
    LOCKED_WITH: '',
    ...env,
  });
  const usedSeed = /Used the seed (\d+)/.exec(output)?.[1];
  const printed = /To repeat this run of the spec, set ([\w= ]+)/.exec(output)?.[1];
  return { code, usedSeed, printed };
}

describe('the seed of a spec', () => {
  it.each(['loading', 'beforeAll', 'test', 'afterEach', 'afterAll', 'output'])(
    'is printed with a failure in: %s',
    async (step) => {
      const { code, usedSeed, printed } = await run({ FAILING_STEP: step });
      expect({ code, printed }).toEqual({ code: 1, printed: `LOCKED_ALL_ROUNDS=1 LOCKED_SEED=${Number(usedSeed)}` });
    },
    TIMEOUT_MS,
  );

  it(
    'is the one that LOCKED_SEED sets',
    async () => {
      const result = await run({
        FAILING_STEP: 'test',
        LOCKED_ALL_ROUNDS: '',
        LOCKED_SEED: '7',
        LOCKED_WITH: 'postgres',
      });
      expect(result).toEqual({ code: 1, usedSeed: '7', printed: 'LOCKED_WITH=postgres LOCKED_SEED=7' });
    },
    TIMEOUT_MS,
  );

  it(
    'is that of the fault harness if the spec uses it',
    async () => {
      const result = await run({ FAILING_STEP: 'test', USES_HARNESS: '1' });
      expect(result).toEqual({ code: 1, usedSeed: '1', printed: 'LOCKED_ALL_ROUNDS=1 LOCKED_SEED=1' });
    },
    TIMEOUT_MS,
  );

  it(
    'is not printed if the spec passes',
    async () => {
      expect(await run({})).toEqual({ code: 0, usedSeed: undefined, printed: undefined });
    },
    TIMEOUT_MS,
  );
});
