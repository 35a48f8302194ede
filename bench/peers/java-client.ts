import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import type { Client } from '../fleet/client.js';
import type { GrantLog } from '../support/workload.js';
import type { JavaProgram } from './java-program.js';

type PrintedGrant = readonly [worker: number, requested: number, granted: number, released: number];

/** Starts a JVM that runs Workers.java. */
export function startJavaClient({ args }: JavaProgram, url: string): Client {
  const child = spawn('java', [...args, url], { stdio: ['pipe', 'pipe', 'inherit'] });
  const closed = new Promise((resolve) => child.once('close', resolve));
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  const readLine = async (): Promise<string> => {
    const line = await lines.next();
    if (line.done) throw new Error(`Java exited with code ${String(await closed)} before it printed a result.`);
    return line.value;
  };
  return {
    // The program prints its first line when it has connected.
    ready: readLine(),
    run: async ({ kind, key, workers, ownKeys = false, holdMs = 0, startAt, ms }) => {
      child.stdin.write(`${[kind, key, workers, ownKeys, holdMs, startAt, ms].join(' ')}\n`);
      return parseGrants(await readLine(), startAt);
    },
    stop: async () => {
      child.kill();
      await closed;
    },
  };
}

function parseGrants(json: string, startAt: number): GrantLog {
  const grants = JSON.parse(json) as PrintedGrant[];
  const column = (at: 0 | 1 | 2 | 3): Float64Array => Float64Array.from(grants, (grant) => grant[at]);
  return {
    startAt,
    worker: column(0),
    requested: column(1),
    granted: column(2),
    released: column(3),
    token: new Float64Array(grants.length).fill(NaN),
    lostUpdates: 0,
    timedOut: 0,
    expired: 0,
  };
}
