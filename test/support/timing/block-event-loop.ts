/** Imitates a process that is paused, or busy with synchronous work. */
export function blockEventLoop(ms: number): void {
  for (const until = performance.now() + ms; performance.now() < until;);
}
