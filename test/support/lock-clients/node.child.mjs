// Runs one lock client. Reads commands from stdin and writes replies to stdout, one JSON object per line. Started by
// lock-process.ts.
import { readFileSync, writeFileSync } from 'node:fs';
import { monitorEventLoopDelay } from 'node:perf_hooks';
import { createInterface } from 'node:readline';
import { setTimeout as pause } from 'node:timers/promises';
import { random } from '../processes/child-random.mjs';
import { clients } from './clients.mjs';

const { client, ...settings } = JSON.parse(process.argv[2]);
const locks = clients[client](settings);
const held = new Map();

const acquireOrThrow = async (key, mode) =>
  (await locks.acquire(key, 60_000, mode)) ?? Promise.reject(new Error(`${key} was not granted`));
const runWorkers = (size, work) => Promise.all(Array.from({ length: size }, (_, worker) => work(worker)));

const commands = {
  async acquire({ key, waitMs, mode }) {
    const release = await locks.acquire(key, waitMs, mode);
    if (release) held.set(key, release);
    return release !== undefined;
  },
  async release({ key }) {
    await held.get(key)();
  },
  /** Appends the client's name to a file with a read-modify-write that only the lock protects. */
  async appendName({ key, file, workers, times }) {
    await runWorkers(workers, async () => {
      for (let i = 0; i < times; i++) {
        const release = await acquireOrThrow(key);
        const content = readFileSync(file, 'utf8');
        await pause(1);
        writeFileSync(file, `${content}${client}\n`);
        await release();
        await pause(random() * 5);
      }
    });
  },
  /** Reads the file twice under a shared lock, and returns how often it changed between the two reads. */
  async read({ key, file, workers, times }) {
    let torn = 0;
    await runWorkers(workers, async () => {
      for (let i = 0; i < times; i++) {
        const release = await acquireOrThrow(key, 'shared');
        const before = readFileSync(file, 'utf8');
        await pause(2);
        if (readFileSync(file, 'utf8') !== before) torn++;
        await release();
        await pause(random() * 5);
      }
    });
    return torn;
  },
  async contend({ key, workers, ms, holdMs, restMs }) {
    const delay = monitorEventLoopDelay({ resolution: 1 });
    delay.enable();
    const grants = Array.from({ length: workers }, () => 0);
    const startedAt = performance.now();
    let lastGrantAt = startedAt;
    let longestMs = 0;
    const recordGrant = () => {
      longestMs = Math.max(longestMs, performance.now() - lastGrantAt);
      lastGrantAt = performance.now();
    };
    await runWorkers(workers, async (worker) => {
      while (performance.now() < startedAt + ms) {
        const release = await acquireOrThrow(key);
        recordGrant();
        grants[worker]++;
        await pause(holdMs);
        await release();
        if (restMs > 0) await pause(restMs);
      }
    });
    return { grants, longestMs, delayMs: delay.max / 1e6 };
  },
};

const send = (message) => process.stdout.write(`${JSON.stringify(message)}\n`);
const lines = createInterface({ input: process.stdin });
lines.on('line', async (line) => {
  const { id, command, input } = JSON.parse(line);
  try {
    send({ id, output: (await commands[command](input)) ?? null });
  } catch (error) {
    send({ id, error: String(error) });
  }
});
// The parent process has exited, or has stopped this client.
lines.once('close', () => process.exit());
send({ ready: true });
