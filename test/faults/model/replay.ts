import * as fc from 'fast-check';
import { SEED } from '../../support/rounds.js';

/**
 * Reads the number of runs, the seed and the replay path from the environment, so that one command can reproduce a
 * failure.
 */
export function getRunOptions(
  env: NodeJS.ProcessEnv,
  defaultRuns: number,
): { numRuns: number; seed: number; path?: string } {
  const { MODEL_RUNS: runs = String(defaultRuns), MODEL_SEED: seed = String(SEED), MODEL_PATH: path } = env;
  return {
    numRuns: Number(runs),
    seed: Number(seed),
    ...(path === undefined ? {} : { path }),
  };
}

/** Runs a property, and returns its result instead of throwing if it fails. */
export async function checkProperty<T>(
  property: fc.Property<T>,
  parameters: fc.Parameters<T>,
): Promise<fc.RunDetails<T>> {
  const { promise, resolve } = Promise.withResolvers<fc.RunDetails<T>>();
  const plugins = [() => ({ onAllRunsComplete: resolve })];
  await fc.assert(property, { ...parameters, noDefaultPlugins: true, plugins });
  return await promise;
}

/** If the property failed, throws an error with the smallest counterexample and the command that reproduces it. */
export function assertPassed<T>(spec: string, name: string, details: fc.RunDetails<T>): void {
  if (!details.failed) return;
  const { seed, counterexamplePath: path, numRuns, counterexample, errorInstance } = details;
  const replay = `MODEL_SEED=${seed} MODEL_PATH=${path ?? ''} npx jest ${spec} -t '${name}'`;
  const smallest = JSON.stringify(counterexample);
  const cause = errorInstance instanceof Error ? errorInstance.message : String(errorInstance);
  throw new Error(`Failed after ${numRuns} runs: ${cause}\nReproduce with: ${replay}\nCounterexample: ${smallest}`, {
    cause: errorInstance,
  });
}
