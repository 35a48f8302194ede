// Imitations of other servers: a real Redis behind a proxy that rewrites its INFO. No real service takes part.
import { jest } from '@jest/globals';
import { Test } from '@nestjs/testing';
import { LockModule, LockService, type LockModuleOptions } from 'nestjs-locked';
import { redis } from 'nestjs-locked/redis';
import { runCli } from '../../support/cli/cli-process.js';
import type { TcpProxy } from '../../support/proxy/tcp-proxy.js';
import { expectPause, expectRestored, LONG_LEASE, withSetup } from './restore-setup.js';
import { untilPinged } from './until-pinged.js';

jest.setTimeout(60_000);

/** Each rewrite keeps the length of the reply. */
function rewriteInfo(proxy: TcpProxy, rewrite: (text: string) => string): void {
  proxy.filter((direction, chunk) =>
    direction === 'toServer' ? chunk : Buffer.from(rewrite(chunk.toString('latin1')), 'latin1'),
  );
}

const hide = (text: string, fields: RegExp): string => text.replace(fields, (name) => name.toUpperCase());

describe('an imitation of Dragonfly, which reports no run_id', () => {
  const imitate = (proxy: TcpProxy): void =>
    rewriteInfo(proxy, (text) => hide(text, /^(run_id|master_replid2|aof_\w+|repl_backlog_\w+):/gm));

  it.concurrent(
    'gets its locks back after a restart, and pauses new ones',
    withSetup(async (setup) => {
      const server = await setup.server();
      const network = await setup.proxy(server);
      imitate(network);
      const [holder, other] = [await setup.locker(network), await setup.locker(network)];
      const lease = await holder.acquire('key', LONG_LEASE);
      await untilPinged(server);

      await server.restart('lost');
      await expectPause(other, 'key');
      await expectRestored(server, lease);
    }),
  );

  it.concurrent(
    'has no pause after a mere reconnect',
    withSetup(async (setup) => {
      const network = await setup.proxy(await setup.server());
      imitate(network);
      const locker = await setup.locker(network);

      network.cut();
      await locker.using('key', () => undefined);
      expect(setup.warnings).toEqual([]);
    }),
  );
});

describe('an imitation of ElastiCache Serverless, which reports run_id:0 and no memory section', () => {
  const hideMemory = (text: string): string => hide(text, /^(maxmemory|used_memory)\w*:/gm);
  const imitate = (proxy: TcpProxy): void =>
    rewriteInfo(proxy, (text) =>
      hideMemory(text).replace(/^run_id:\w+/m, (line) => 'run_id:0\r\n'.padEnd(line.length, '#')),
    );

  async function startAndLock(url: string, options: Pick<LockModuleOptions, 'strict'> = {}): Promise<string> {
    const backend = redis({ url, onWarning: () => undefined });
    const app = await Test.createTestingModule({ imports: [LockModule.forRoot({ backend, ...options })] }).compile();

    try {
      await app.init();
      return await app.get(LockService).using('key', () => 'done');
    } finally {
      await backend.close?.();
      await app.close().catch(() => undefined);
    }
  }

  it.concurrent(
    'is refused unless the application accepts the risk',
    withSetup(async (setup) => {
      const network = await setup.proxy(await setup.server());
      imitate(network);

      await expect(startAndLock(network.url)).rejects.toThrow(/ElastiCache Serverless[^]*redis-eviction/);
      expect(await startAndLock(network.url, { strict: { allow: ['redis-eviction'] } })).toBe('done');
    }),
  );

  it.concurrent(
    'fails the check of `doctor`',
    withSetup(async (setup) => {
      const network = await setup.proxy(await setup.server());
      imitate(network);

      const { stdout } = await runCli(['doctor', '--json', '--url', network.url]);
      const { checks } = JSON.parse(stdout) as { checks: { detail: string }[] };
      expect(checks.filter(({ detail }) => detail.includes('Serverless'))).toMatchObject([
        { name: 'eviction', status: 'failed' },
      ]);
    }),
  );

  it.concurrent(
    'is not confused with another server that lacks the memory section',
    withSetup(async (setup) => {
      const network = await setup.proxy(await setup.server());
      rewriteInfo(network, hideMemory);
      expect(await startAndLock(network.url)).toBe('done');
    }),
  );
});
