import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { execa, type Subprocess } from 'execa';
import { ScriptError } from '../support/script.ts';
import { checkOutput, SHOW_WARNINGS } from './output.ts';

const STARTUP_TIMEOUT_MS = 60_000;

/**
 * Starts the application at `main` in two processes, sends concurrent POST requests to all paths, stops the processes,
 * and returns the response bodies. The requests alternate between the processes.
 */
export function fetchResponses(main: string, paths: string[], cwd: string): Promise<string[]> {
  return withProcess(main, cwd, (first) =>
    withProcess(main, cwd, (second) => Promise.all(paths.map((path, i) => post(i % 2 === 0 ? first : second, path)))),
  );
}

async function post(port: number, path: string): Promise<string> {
  const response = await fetch(`http://127.0.0.1:${port}${path}`, { method: 'POST' });
  return await response.text();
}

/** Runs the application until `work`, which receives its port, has settled. Fails if the application has warned. */
export async function withProcess<Result>(
  main: string,
  cwd: string,
  work: (port: number) => Promise<Result>,
): Promise<Result> {
  const port = await findFreePort();
  // The application must use its defaults, whatever the developer's shell has set.
  const env = { PORT: String(port), HOST: undefined, ROLE: undefined, DATABASE_URL: undefined, LOCK_URL: undefined };
  const child = execa(process.execPath, [main], { cwd, env: { ...env, ...SHOW_WARNINGS }, all: true, reject: false });
  let result: Result;
  try {
    await waitUntilListening(port, child).catch(async (error: unknown) => {
      child.kill();
      throw new ScriptError(`${(error as Error).message}\n${(await child).all}`);
    });
    result = await work(port);
  } finally {
    child.kill();
    await child;
  }
  checkOutput((await child).all);
  return result;
}

export async function waitUntilListening(port: number, child: Pick<Subprocess, 'nodeChildProcess'>): Promise<void> {
  const deadline = Date.now() + STARTUP_TIMEOUT_MS;
  while (child.nodeChildProcess.exitCode === null && Date.now() < deadline) {
    if (await fetch(`http://127.0.0.1:${port}`).catch(ignoreConnectionRefused)) return;
    await sleep(100);
  }
  throw new Error(`The application exited, or did not listen on port ${port} within ${STARTUP_TIMEOUT_MS / 1000} s.`);
}

function ignoreConnectionRefused(error: unknown): false {
  const { cause } = error as { cause?: NodeJS.ErrnoException };
  if (cause?.code !== 'ECONNREFUSED') throw error;
  return false;
}

export async function findFreePort(): Promise<number> {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  server.close();
  await once(server, 'close');
  return port;
}
