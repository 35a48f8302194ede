/** Prints a line to stderr, because stdout is reserved for the demo's result. */
export function log(line: string): void {
  console.error(line);
}

/** Formats a tick as local time, such as 14:03:07. */
export function formatTime(tick: number): string {
  return new Date(tick).toTimeString().slice(0, 8);
}
