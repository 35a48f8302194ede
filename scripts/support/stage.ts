/** The work of a stage. It may return a note to print with the duration. */
export type StageBody = () => string | void | Promise<string | void>;

const durations: string[] = [];

export const seconds = (ms: number) => `${(ms / 1000).toFixed(1)} s`;

/** Runs a named stage and prints its duration. */
export async function stage(name: string, body: StageBody): Promise<void> {
  const start = performance.now();
  const finish = (mark: string, note = '') => {
    const duration = seconds(performance.now() - start);
    durations.push(`${name} ${duration}`);
    console.log([`${mark} ${name}`, duration, note].filter(Boolean).join('  '));
  };
  console.log(`… ${name}`);
  try {
    finish('✓', (await body()) ?? '');
  } catch (error) {
    finish('✗');
    throw error;
  }
}

/** The durations of all finished stages, in one line. */
export const stageDurations = () => durations.join(', ');
