import type fc from 'fast-check';
import { SEED } from '../../support/rounds.js';

/** How many runs, and which: by the environment, so that one command repeats what failed. */
export function runsOf(env: NodeJS.ProcessEnv, usual: number): { numRuns: number; seed: number; path?: string } {
  const { MODEL_RUNS: runs = String(usual), MODEL_SEED: seed = String(SEED), MODEL_PATH: path } = env;
  return {
    numRuns: Number(runs),
    seed: Number(seed),
    ...(path === undefined ? {} : { path }),
  };
}

/** Throws what failed, with the smallest commands that show it, and the one command that shows it again. */
export function assertPassed<T>(spec: string, name: string, details: fc.RunDetails<T>): void {
  if (!details.failed) return;
  const { seed, counterexamplePath: path, numRuns, counterexample, errorInstance } = details;
  const replay = `MODEL_SEED=${seed} MODEL_PATH=${path ?? ''} npx jest ${spec} -t '${name}'`;
  const smallest = JSON.stringify(counterexample);
  const cause = errorInstance instanceof Error ? errorInstance.message : String(errorInstance);
  throw new Error(`Failed after ${numRuns} runs: ${cause}\nAgain: ${replay}\nTo keep: ${smallest}`, {
    cause: errorInstance,
  });
}
