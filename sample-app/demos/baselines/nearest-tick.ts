/** How often the jobs run, as their `@Cron` says. It is longer than a lease and a run: a tick can be taken over before the next one. */
export const PERIOD_MS = 4_000;

/** The tick that a timer has just rung for, by the clock of this machine. */
export function tickByClock(): Date {
  return new Date(Math.round(Date.now() / PERIOD_MS) * PERIOD_MS);
}
