import { stopShared } from './shared.js';

export interface Task {
  /** The name of a benchmark. */
  readonly name: string;
  run(): Promise<void>;
}

/**
 * Runs the tasks in order, and continues after a failure. Consecutive benchmarks whose names start with the same word,
 * such as `cassandra`, use the same shared servers and clients.
 *
 * @returns the names of the benchmarks that failed
 */
export async function runAll(tasks: readonly Task[]): Promise<string[]> {
  const failed = new Set<string>();
  for (const [i, task] of tasks.entries()) {
    const start = performance.now();
    try {
      await task.run();
    } catch (error) {
      console.error(`${task.name} failed:`, error);
      failed.add(task.name);
    }
    if (failed.has(task.name) || getFirstWord(task) !== getFirstWord(tasks[i + 1])) await stopShared();
    console.log(`${task.name} took ${((performance.now() - start) / 1000).toFixed(0)} s.`);
  }
  return [...failed];
}

function getFirstWord(task: Task | undefined): string | undefined {
  return task?.name.split('-')[0];
}
