import { LockBackendError } from '../../../lib/core/index.js';
import { Lockers } from '../../support/cli/lockers.js';
import { lostReplies } from '../../support/proxy/lost-reply.toxic.js';
import { TcpProxy } from '../../support/proxy/tcp-proxy.js';
import { DEDICATED_BACKENDS } from '../../support/security/dedicated-backends.js';

const ANN = { owner: 'ann@example.com', ttl: '10m' } as const;
const BOB = { owner: 'bob@example.com', ttl: '10m', force: true } as const;

it.each(['redis', 'postgres', 'mariadb', 'zookeeper'] as const)(
  '%s: a claim, a renewal, a takeover and a release each take effect once if the connection is cut before the reply',
  async (name) => {
    const server = await DEDICATED_BACKENDS[name]();
    const proxy = await TcpProxy.start(server.url);
    const lockers = new Lockers();
    try {
      const [locker, observer] = [await lockers.open(proxy.url), await lockers.open(server.url)];
      // Prepares the statements and scripts, so that the first reply to a write is its result.
      for (let i = 0; i < 2; i++) await locker.claim('warm-up', ANN);

      /** Cuts the connection at the reply to the write for `owner`. If the call fails, repeats it as a user would. */
      const withLostReply = async <T>(owner: string, call: () => Promise<T>): Promise<T> => {
        let lostCount = 0;
        const matches = (request: Buffer): boolean => request.includes(Buffer.from(owner).toString('base64url'));
        const toxic = proxy.add(lostReplies({ matches, times: 1, onLost: () => lostCount++ }));
        const result = await call().catch((error: unknown) => {
          if (!(error instanceof LockBackendError)) throw error;
          return call();
        });
        toxic.remove();
        expect(lostCount).toBe(1);
        return result;
      };

      const tokens: bigint[] = [];
      for (const options of [ANN, ANN, BOB]) {
        const result = await withLostReply(options.owner, () => locker.claim('doc', options));
        const claim = await observer.getClaim('doc');
        expect([result, claim?.owner]).toEqual([{ claimed: true, claim }, options.owner]);
        tokens.push(claim!.token);
      }
      expect(tokens[1]).toBe(tokens[0]);
      expect(tokens[2]).toBeGreaterThan(tokens[0]!);
      await withLostReply(BOB.owner, () => locker.releaseClaim('doc', BOB.owner));
      expect(await observer.getClaim('doc')).toBeUndefined();
    } finally {
      await lockers.stop();
      await proxy.close();
      await server.stop();
    }
  },
  120_000,
);
