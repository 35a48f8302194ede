import { stripVTControlCharacters } from 'node:util';
import { ScriptError } from '../support/script.ts';

/** Overrides the variables with which a developer's shell could hide process warnings. */
export const SHOW_WARNINGS = { NODE_NO_WARNINGS: undefined, NODE_OPTIONS: undefined };

const PROCESS_WARNING = /\bLockWarning: /;
const LOGGED_PROBLEM = /\b(?:WARN|ERROR) +\[nestjs-locked\]/;
/** Jest exits with 0 after this report. */
const OPEN_HANDLE = /Jest has detected the following \d+ open handle/;
/** Printed by loopback-only.cjs. */
const OUTSIDE_CONNECTION = /Refused an outside connection to .*/;

/**
 * Throws if an application or its tests have printed a warning or an error of this package, left a handle open, or
 * tried to reach another host.
 */
export function checkOutput(output: string): void {
  const text = stripVTControlCharacters(output);
  if (OPEN_HANDLE.test(text)) throw new ScriptError(`Jest reported an open handle:\n${text}`);

  const [refusal] = OUTSIDE_CONNECTION.exec(text) ?? [];
  if (refusal) throw new ScriptError(refusal);

  const warnings = text.split('\n').filter((line) => PROCESS_WARNING.test(line) || LOGGED_PROBLEM.test(line));
  if (warnings.length > 0) throw new ScriptError(`Unexpected warnings:\n${warnings.join('\n')}`);
}
