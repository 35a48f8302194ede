import { once } from 'node:events';
import { createServer } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { execa } from 'execa';
import { ScriptError } from '../support/script.mjs';

const PATIENCE_MS = 60_000;

/** Starts the application `main`, sends it POST requests to all paths at once as soon as it listens, and stops it. */
export async function answersOf(main, paths, cwd) {
  const port = await freePort();
  const child = execa(process.execPath, [main], { cwd, env: { PORT: String(port) }, all: true, reject: false });
  try {
    await untilListening(port, child).catch(async (error) => {
      child.kill();
      throw new ScriptError(`${error.message}\n${(await child).all}`);
    });
    const post = async (path) => {
      const response = await fetch(`http://127.0.0.1:${port}${path}`, { method: 'POST' });
      return await response.text();
    };
    return await Promise.all(paths.map(post));
  } finally {
    child.kill();
    await child;
  }
}

async function untilListening(port, child) {
  for (const end = Date.now() + PATIENCE_MS; child.exitCode === null && Date.now() < end; await sleep(100)) {
    if (await fetch(`http://127.0.0.1:${port}`).catch(whileStarting)) return;
  }
  throw new Error('The application does not listen.');
}

function whileStarting(error) {
  if (error.cause?.code !== 'ECONNREFUSED') throw error;
}

async function freePort() {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address();
  server.close();
  await once(server, 'close');
  return port;
}
