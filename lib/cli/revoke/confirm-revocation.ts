import { createInterface } from 'node:readline';
import { isatty } from 'node:tty';
import { escapeInvisible } from '../../core/util/record-text.js';
import { CliError } from '../errors.js';

/**
 * Asks the operator on the terminal.
 *
 * @param question names the holder again, because stdout may be redirected
 * @param selector the option with which a script selects the same grant
 * @throws CliError if there is no terminal
 */
export async function confirmRevocation(question: string, selector: string): Promise<boolean> {
  if (!isatty(0) || !isatty(2)) {
    throw new CliError(
      `Nothing was revoked, because there is no terminal to ask for confirmation. To revoke this grant, add ${selector} --yes.`,
    );
  }

  process.stderr.write(escapeInvisible(`${question} [y/N] `));
  const lines = createInterface({ input: process.stdin, terminal: false });

  try {
    for await (const answer of lines) return /^y(es)?$/i.test(answer.trim());
    return false;
  } finally {
    lines.close();
  }
}
