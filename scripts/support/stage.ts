const durations = [];

export const seconds = (ms) => `${(ms / 1000).toFixed(1)} s`;

/** Runs a named stage and prints its duration. `body` may return a note to print with it. */
export async function stage(name, body) {
  const start = performance.now();
  const finish = (mark, note) => {
    const duration = seconds(performance.now() - start);
    durations.push(`${name} ${duration}`);
    console.log([`${mark} ${name}`, duration, note].filter(Boolean).join('  '));
  };
  console.log(`… ${name}`);
  try {
    finish('✓', await body());
  } catch (error) {
    finish('✗');
    throw error;
  }
}

/** The durations of all finished stages, in one line. */
export const stageDurations = () => durations.join(', ');
