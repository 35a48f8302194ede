import { createInterface } from 'node:readline';
import { isatty } from 'node:tty';
import type { HolderInfo } from '../../core/operations/lock-info.js';
import { escapeInvisible, quote } from '../../core/util/record-text.js';
import { CliError } from '../errors.js';
import { describeProcess } from '../output/lock-views.js';

/**
 * Asks the operator on the terminal. The question names the holder again, because stdout may be redirected.
 *
 * @throws CliError if there is no terminal
 */
export async function confirmRevocation(key: string, holder: HolderInfo): Promise<boolean> {
  if (!isatty(0) || !isatty(2))
    throw new CliError(
      `Nothing was revoked, because there is no terminal to ask for confirmation. To revoke this grant, add --id ${holder.id} --yes.`,
    );
  process.stderr.write(escapeInvisible(`Revoke the lease of ${describeProcess(holder)}, on ${quote(key)}? [y/N] `));
  const lines = createInterface({ input: process.stdin, terminal: false });
  try {
    for await (const answer of lines) return /^y(es)?$/i.test(answer.trim());
    return false;
  } finally {
    lines.close();
  }
}
