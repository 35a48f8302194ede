import { closeSync, constants, openSync, writeSync } from 'node:fs';

/** Returns a descriptor of the user's terminal, or `undefined` if there is none, as in CI. */
function openTerminal(): number | undefined {
  try {
    return openSync(process.platform === 'win32' ? '\\\\.\\CONOUT$' : '/dev/tty', constants.O_WRONLY);
  } catch {
    return undefined;
  }
}

/** Prints a line from a hook of npm. npm hides the output of a git dependency's hook, so this prefers the terminal. */
export function printFromHook(message: string): void {
  const isSilent = process.env.npm_config_loglevel === 'silent';
  const terminal = isSilent ? undefined : openTerminal();
  if (terminal === undefined) {
    console.error(message);
    return;
  }
  // The carriage return overwrites npm's spinner.
  writeSync(terminal, `\r${message}\n`);
  closeSync(terminal);
}
