import { once } from 'node:events';
import { connect } from 'node:net';
import { createInterface } from 'node:readline';

/** `source`: the address of the client, or `lua` where a script has called the command. */
export type HearCommand = (name: string, args: readonly string[], source: string) => void;

/**
 * Has the server tell every command from now on. It talks to the server itself, because ioredis fails when a command is told
 * together with the answer to MONITOR.
 *
 * @returns ends it
 */
export async function monitorRedis(url: string, hear: HearCommand): Promise<() => void> {
  const { hostname, port, username, password } = new URL(url);
  const socket = connect(Number(port), hostname);
  const lines = createInterface({ input: socket });
  const wanted = [...(password ? [`AUTH ${username || 'default'} ${password}`] : []), 'MONITOR'];
  socket.write(wanted.map((command) => `${command}\r\n`).join(''));
  let missing = wanted.length;
  const begun = new Promise<void>((resolve, reject) => {
    socket.once('error', reject);
    lines.on('line', (line) => {
      if (line.startsWith('-')) reject(new Error(`Redis refused to be monitored: ${line}`));
      else if (missing === 0) tell(line, hear);
      else if (--missing === 0) resolve();
    });
  });
  await Promise.race([begun, once(socket, 'close')]);
  return () => socket.destroy();
}

/** Such as `+1797609362.452759 [0 127.0.0.1:41242] "set" "key" "a \"value\""`. */
function tell(line: string, hear: HearCommand): void {
  const source = /\[\d+ ([^\]]*)\]/.exec(line)?.[1] ?? '';
  const [name = '', ...args] = Array.from(line.matchAll(/"((?:[^"\\]|\\.)*)"/g), ([, text = '']) => unescaped(text));
  hear(name, args, source);
}

const ESCAPED: Readonly<Record<string, string>> = { n: '\n', r: '\r', t: '\t', a: '\x07', b: '\b' };

function unescaped(text: string): string {
  return text.replace(/\\(?:x([0-9a-f]{2})|(.))/g, (_all, code: string | undefined, one: string) =>
    code === undefined ? (ESCAPED[one] ?? one) : String.fromCharCode(Number.parseInt(code, 16)),
  );
}
