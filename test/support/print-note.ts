import { writeSync } from 'node:fs';

/** Prints a line for the person who runs the tests, such as the progress of a download. Other output fails the spec. */
export function printNote(line: string): void {
  writeSync(2, `${line}\n`);
}
