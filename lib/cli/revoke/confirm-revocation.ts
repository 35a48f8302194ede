import { createInterface } from 'node:readline';
import { isatty } from 'node:tty';
import type { HolderInfo } from '../../core/operations/lock-info.js';
import { escapeInvisible, quote } from '../../core/operations/record-text.js';
import { CliError } from '../errors.js';

/**
 * Asks the operator on the terminal. The question names the holder again, because stdout may be redirected.
 *
 * @throws CliError if there is no terminal
 */
export async function confirmRevocation(key: string, { host, pid, id }: HolderInfo): Promise<boolean> {
  if (!isatty(0) || !isatty(2))
    throw new CliError(
      `Nothing was revoked, because there is no terminal to ask for confirmation. To revoke this grant, add --id ${id} --yes.`,
    );
  process.stderr.write(escapeInvisible(`Revoke the lease of ${host}, pid ${pid}, on ${quote(key)}? [y/N] `));
  const lines = createInterface({ input: process.stdin, terminal: false });
  try {
    for await (const answer of lines) return /^y(es)?$/i.test(answer.trim());
    return false;
  } finally {
    lines.close();
  }
}
