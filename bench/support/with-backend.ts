import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { ServerName } from '../../test/support/servers/server-definitions.js';
import { startServer } from '../../test/support/servers/start-server.js';

/** Runs `work` with the URL of a temporary backend, and cleans up afterwards. */
export type WithBackend = <T>(work: (url: string) => Promise<T>) => Promise<T>;

export const withServer =
  (kind: ServerName): WithBackend =>
  async (work) => {
    const server = await startServer(kind);
    try {
      return await work(server.url);
    } finally {
      await server.stop();
    }
  };

export const withSqliteFile: WithBackend = async (work) => {
  const folder = await mkdtemp(join(tmpdir(), 'nestjs-locked-readers-'));
  try {
    return await work(`sqlite:${join(folder, 'locks.db')}`);
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
};
