/**
 * The JVM needs much longer than Node to optimise its code, so all rounds share the same Java processes. They warm up
 * once with every workload, and are idle while another case is measured.
 */
import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { monotonicMs } from '../support/monotonic.js';
import { share } from '../support/shared.js';
import { recordVersion } from '../support/versions.js';
import type { GrantLog, Workload } from '../support/workload.js';
import { type JavaLibrary, type JavaProgram, prepareJavaProgram } from './java-program.js';
import { parseGrants } from './printed-grants.js';

/** How long one process warms up. Several processes share the cores, so together they get twice as long. */
export const JAVA_WARM_UP_MS = 18_000;
const START_DELAY_MS = 100;
/** The workloads of the warm-up. */
const WARM_UPS = [
  { workers: 64, ownKeys: true },
  { workers: 1, ownKeys: true },
  { workers: 25, ownKeys: false },
];

interface JavaClient {
  run(purpose: 'warm-up' | 'measure', kind: string, workload: Workload, startAt: number): Promise<GrantLog>;
  stop(): Promise<void>;
}

/** Runs a workload in several warm Java processes. */
export async function runJavaClients(
  library: JavaLibrary,
  kind: string,
  processes: number,
  workload: Workload & { readonly url: string },
): Promise<GrantLog[]> {
  const program = await prepareJavaProgram(library);
  for (const [name, text] of Object.entries(program.versions)) recordVersion(name, text);
  const clients = await Promise.all(
    Array.from({ length: processes }, (_, i) =>
      share(`${library.name} ${String(i)}`, () =>
        startWarmClient(library, program, workload.url, JAVA_WARM_UP_MS * Math.min(processes, 2)),
      ),
    ),
  );
  const startAt = monotonicMs() + START_DELAY_MS;
  return await Promise.all(clients.map((client) => client.run('measure', kind, workload, startAt)));
}

async function startWarmClient(
  { name, kinds }: JavaLibrary,
  { args }: JavaProgram,
  url: string,
  warmUpMs: number,
): Promise<JavaClient> {
  const child = spawn('java', [...args, url], { stdio: ['pipe', 'pipe', 'inherit'] });
  const closed = new Promise((resolve) => child.once('close', resolve));
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  const readLine = async (): Promise<string> => {
    const line = await lines.next();
    if (line.done) throw new Error(`${name} exited with code ${String(await closed)} before it printed a result.`);
    return line.value;
  };
  const client: JavaClient = {
    run: async (purpose, kind, { key, workers, ownKeys = false, holdMs = 0, ms }, startAt) => {
      child.stdin.write(`${[purpose, kind, key, workers, ownKeys, holdMs, startAt, ms].join(' ')}\n`);
      return parseGrants(await readLine(), startAt);
    },
    stop: async () => {
      child.kill();
      await closed;
    },
  };
  // The program prints its first line when it has connected.
  await readLine();
  const ms = warmUpMs / WARM_UPS.length / kinds.length;
  for (const warmUp of WARM_UPS) {
    for (const kind of kinds)
      await client.run('warm-up', kind, { ...warmUp, key: `warm-up-${String(child.pid)}-`, ms }, monotonicMs());
  }
  return client;
}
