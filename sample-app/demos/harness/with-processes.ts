import type { Program } from './program.js';

/** Does `work` when all of these processes serve, and ends them after it, however it ended. */
export async function withPrograms<T>(programs: readonly Program<string>[], work: () => Promise<T>): Promise<T> {
  const kill = (): void => {
    for (const program of programs) program.kill();
  };
  // For a runner that ends early: before its own clean-up, so that nobody writes into the folder it removes.
  process.prependOnceListener('exit', kill);
  try {
    await Promise.all(programs.map((program) => program.ready()));
    return await work();
  } finally {
    await Promise.all(programs.map((program) => program.stop()));
    process.off('exit', kill);
  }
}
