/** Simulates clock skew by patching `Date.now()`, which both `@Cron` and the locks use. */
export function setClockAhead(ms: number): void {
  const realNow = Date.now;
  Date.now = () => realNow() + ms;
}
