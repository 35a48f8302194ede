import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import * as ioredis from 'ioredis';
import { runNode } from '../../../support/processes/run-node.js';
import { IS_FULL_RUN } from '../../../support/rounds.js';
import type { Period } from '../../../support/timing/period.js';
import { assertInTime, retryOnStall } from '../../../support/timing/retry-on-stall.js';
import { SentinelFixture } from './sentinel.fixture.js';
import { startTlsSentinel } from './tls-sentinel.js';

const CHILD = 'test/faults/redis/sentinel/broken-sentinels.child.mjs';
const TIMEOUT_MS = 120_000;

/** Starts a server that closes each connection, as a proxy does whose Sentinel is down. */
async function startClosingServer(fixture: SentinelFixture): Promise<{ host: string; port: number }> {
  const server = createServer((socket) => socket.destroy()).listen(0, '127.0.0.1');
  await once(server, 'listening');
  fixture.onEnd(() => once(server.close(), 'close'));
  return { host: '127.0.0.1', port: (server.address() as AddressInfo).port };
}

/** Runs a process on each driver. It must warn with these reasons, print nothing else, and exit at once. */
async function expectOnlyWarning(options: object, reasons: readonly string[]): Promise<void> {
  const connection = JSON.stringify((options as { connection: object }).connection);
  const results = await Promise.all(['ioredis', 'ioredis-5'].map((driver) => runNode([CHILD, driver, connection])));
  for (const result of results) {
    expect(result).toEqual({ code: 0, output: expect.stringMatching(/^\{.*\}\n$/) });
    const { warnings, exit } = JSON.parse(result.output) as { warnings: string[]; exit: Period };
    expect(warnings).toEqual([expect.stringMatching(reasons.join('.*'))]);
    assertInTime('The exit', exit, 300);
  }
}

describe('a process that can watch no Sentinel starts, locks, warns and exits', () => {
  const run = (test: (fixture: SentinelFixture) => Promise<void>) => (): Promise<void> =>
    retryOnStall(() => SentinelFixture.use(ioredis, {}, test));

  if (IS_FULL_RUN) {
    it(
      'if they refuse the subscription, are down, hang, close each connection or require a password',
      run(async (fixture) => {
        const [refusing, down, hung] = fixture.sentinels;
        const protectedSentinel = await fixture.startStaleSentinel();
        await refusing.call('ACL', 'SETUSER', 'default', '-subscribe');
        await down.kill();
        hung.signal('SIGSTOP');
        const closing = await startClosingServer(fixture);
        await protectedSentinel.call('ACL', 'SETUSER', 'default', 'resetpass', '>secret');
        await expectOnlyWarning(fixture.through([refusing, down, hung, closing, protectedSentinel]), [
          `${refusing.port}: NOPERM`,
          `${down.port}: ECONNREFUSED`,
          `${hung.port}: no reply within 2000 ms`,
          `${closing.port}: (connection closed|ECONNRESET|EPIPE)`,
          `${protectedSentinel.port}: NOAUTH`,
        ]);
      }),
      TIMEOUT_MS,
    );
  }

  it(
    'if one refuses the subscription, and another has an unknown certificate',
    run(async (fixture) => {
      const trusted = await startTlsSentinel(fixture);
      const unknown = await startTlsSentinel(fixture);
      await trusted.sentinel.call('ACL', 'SETUSER', 'default', '-subscribe');
      const options = fixture.through([trusted.address, unknown.address], { sentinelTLS: { ca: trusted.ca } });
      await expectOnlyWarning(options, ['NOPERM', `${unknown.address.port}: DEPTH_ZERO_SELF_SIGNED_CERT`]);
    }),
    TIMEOUT_MS,
  );
});
