import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { ROOT } from '../support/script.ts';
import { Terminal } from './terminal.ts';

/**
 * Calls `work` with a terminal whose Node programs can only connect to this machine.
 *
 * The starter's ObserveModule posts telemetry to its vendor, even with the placeholder for a key. Here it posts to an
 * imitation that discards everything. If a later version ignores that setting, loopback-only.cjs fails the command.
 */
export async function withOfflineTerminal<Result>(
  folder: string,
  work: (terminal: Terminal) => Promise<Result>,
): Promise<Result> {
  const collector = createServer((request, response) => request.resume().on('end', () => response.end('{}')));
  await once(collector.listen(0, '127.0.0.1'), 'listening');

  const terminal = new Terminal(folder, {
    NODE_OPTIONS: `--require ${JSON.stringify(join(ROOT, 'scripts/apps/loopback-only.cjs'))}`,
    OBSERVE_ENDPOINT: `http://127.0.0.1:${(collector.address() as AddressInfo).port}`,
    npm_config_update_notifier: 'false',
  });
  try {
    return await work(terminal);
  } finally {
    collector.close();
  }
}
