/** On stderr, because stdout belongs to the result. */
export function say(line: string): void {
  console.error(line);
}

/** As clocks on the wall show it: 14:03:07. */
export function timeOf(tick: number): string {
  return new Date(tick).toTimeString().slice(0, 8);
}
