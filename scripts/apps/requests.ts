import { once } from 'node:events';
import { createServer } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { execa } from 'execa';
import { ScriptError } from '../support/script.ts';
import { checkOutput, SHOW_WARNINGS } from './output.ts';

const STARTUP_TIMEOUT_MS = 60_000;

/**
 * Starts the application at `main` in two processes, sends concurrent POST requests to all paths, stops the processes,
 * and returns the response bodies. The requests alternate between the processes.
 */
export function fetchResponses(main, paths, cwd) {
  return withProcess(main, cwd, (first) =>
    withProcess(main, cwd, (second) => Promise.all(paths.map((path, i) => post(i % 2 === 0 ? first : second, path)))),
  );
}

async function post(port, path) {
  const response = await fetch(`http://127.0.0.1:${port}${path}`, { method: 'POST' });
  return await response.text();
}

/** Runs the application until `work`, which receives its port, has settled. Fails if the application has warned. */
export async function withProcess(main, cwd, work) {
  const port = await findFreePort();
  // The application must use its defaults, whatever the developer's shell has set.
  const env = { PORT: String(port), HOST: undefined, ROLE: undefined, DATABASE_URL: undefined, LOCK_URL: undefined };
  const child = execa(process.execPath, [main], { cwd, env: { ...env, ...SHOW_WARNINGS }, all: true, reject: false });
  let result;
  try {
    await waitUntilListening(port, child).catch(async (error) => {
      child.kill();
      throw new ScriptError(`${error.message}\n${(await child).all}`);
    });
    result = await work(port);
  } finally {
    child.kill();
    await child;
  }
  checkOutput((await child).all);
  return result;
}

export async function waitUntilListening(port, child) {
  for (
    const deadline = Date.now() + STARTUP_TIMEOUT_MS;
    child.nodeChildProcess.exitCode === null && Date.now() < deadline;
    await sleep(100)
  ) {
    if (await fetch(`http://127.0.0.1:${port}`).catch(ignoreConnectionRefused)) return;
  }
  throw new Error(`The application exited, or did not listen on port ${port} within ${STARTUP_TIMEOUT_MS / 1000} s.`);
}

function ignoreConnectionRefused(error) {
  if (error.cause?.code !== 'ECONNREFUSED') throw error;
}

export async function findFreePort() {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address();
  server.close();
  await once(server, 'close');
  return port;
}
