import { join } from 'node:path';
import { capture } from './run.ts';
import { ROOT } from './script.ts';

/** Both versions of TypeScript declare the command `tsc`, so node_modules/.bin has either one. */
const TSC = join(ROOT, 'node_modules/typescript-7/bin/tsc');

/** Runs TypeScript 7 with these arguments. If it fails, the error contains its output. */
export async function compile(args: string[]): Promise<void> {
  await capture(process.execPath, [TSC, ...args]);
}
