/** Stands for a machine whose clock is wrong: the timers of `@Cron` and the locks read it by `Date.now()`. */
export function setClockAhead(ms: number): void {
  const rightTime = Date.now;
  Date.now = () => rightTime() + ms;
}
