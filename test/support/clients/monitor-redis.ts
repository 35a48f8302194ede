import { once } from 'node:events';
import { connect } from 'node:net';
import { createInterface } from 'node:readline';

/** `source` is the client's address, or `lua` if a script issued the command. */
export type CommandListener = (name: string, args: readonly string[], source: string) => void;

/**
 * Reports every command that the server executes from now on. Uses a raw socket, because ioredis fails when a reported
 * command arrives in the same chunk as the reply to MONITOR.
 *
 * @returns a function that stops monitoring
 */
export async function monitorRedis(url: string, onCommand: CommandListener): Promise<() => void> {
  const { hostname, port, username, password } = new URL(url);
  const socket = connect(Number(port), hostname);
  const lines = createInterface({ input: socket });
  const commands = [...(password ? [`AUTH ${username || 'default'} ${password}`] : []), 'MONITOR'];
  socket.write(commands.map((command) => `${command}\r\n`).join(''));
  let pendingReplies = commands.length;
  const started = new Promise<void>((resolve, reject) => {
    socket.once('error', reject);
    lines.on('line', (line) => {
      if (line.startsWith('-')) reject(new Error(`Redis refused AUTH or MONITOR: ${line}`));
      else if (pendingReplies === 0) reportCommand(line, onCommand);
      else if (--pendingReplies === 0) resolve();
    });
  });
  await Promise.race([started, once(socket, 'close')]);
  return () => socket.destroy();
}

/** Parses a line such as `+1797609362.452759 [0 127.0.0.1:41242] "set" "key" "a \"value\""`. */
function reportCommand(line: string, onCommand: CommandListener): void {
  const source = /\[\d+ ([^\]]*)\]/.exec(line)?.[1] ?? '';
  const [name = '', ...args] = Array.from(line.matchAll(/"((?:[^"\\]|\\.)*)"/g), ([, text = '']) =>
    unescapeArgument(text),
  );
  onCommand(name, args, source);
}

const ESCAPED: Readonly<Record<string, string>> = { n: '\n', r: '\r', t: '\t', a: '\x07', b: '\b' };

function unescapeArgument(text: string): string {
  return text.replace(/\\(?:x([0-9a-f]{2})|(.))/g, (_all, code: string | undefined, character: string) =>
    code === undefined ? (ESCAPED[character] ?? character) : String.fromCharCode(Number.parseInt(code, 16)),
  );
}
