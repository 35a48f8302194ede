import type { ChildProcess } from 'node:child_process';
import { Agent, get } from 'node:http';
import { withRedis } from '../redis/with-redis.js';
import type { Benchmark, Metrics } from '../support/benchmark.js';
import { getChildFolder, receive, runInChild, startChild, stopChild } from '../support/child.js';
import { NESTJS_LOCKED } from '../support/subject.js';
import { measureImports } from './import.work.js';
import { COST_METRICS, WITHOUT_MODULE } from './names.js';
import { serveEmptyRoute } from './route.work.js';

const NESTJS_PACKAGES = ['@nestjs/common', '@nestjs/core', '@nestjs/platform-express'];
const CONNECTIONS = 8;
const WARM_UP_REQUESTS = 10_000;
/** These requests precede each measurement, because the process has been idle. */
const LEAD_REQUESTS = 500;

interface Application {
  readonly child: ChildProcess;
  readonly url: string;
}

/** Keeps the application of each case for all rounds, so that V8 has optimised it. */
class Contest {
  /** By case and build. */
  readonly #applications = new Map<string, Application>();

  constructor(private readonly redisUrl: string) {}

  async measure(hasModule: boolean, ms: number): Promise<Metrics> {
    const key = `${String(hasModule)} ${getChildFolder()}`;
    const { child, url } = this.#applications.get(key) ?? (await this.#start(key, hasModule));
    await sendRequests(url, (sent) => sent < LEAD_REQUESTS);
    const cpuBefore = await readCpuMicros(child);
    const until = performance.now() + ms;
    const requests = await sendRequests(url, () => performance.now() < until);
    const cpuMicros = (await readCpuMicros(child)) - cpuBefore;

    const packages = hasModule ? [...NESTJS_PACKAGES, 'nestjs-locked'] : NESTJS_PACKAGES;
    const imports = await runInChild('module-cost/import.work', measureImports, packages);
    return { [COST_METRICS.cpu]: cpuMicros / requests, ...imports };
  }

  async close(): Promise<void> {
    for (const { child } of this.#applications.values()) await stopChild(child);
  }

  async #start(key: string, hasModule: boolean): Promise<Application> {
    const child = startChild('module-cost/route.work', serveEmptyRoute, hasModule ? { backend: this.redisUrl } : {});
    const { output: url } = (await receive(child)) as { output: string };
    this.#applications.set(key, { child, url });
    await sendRequests(url, (sent) => sent < WARM_UP_REQUESTS);
    return { child, url };
  }
}

async function readCpuMicros(child: ChildProcess): Promise<number> {
  child.send('cpu');
  return (await receive(child)) as number;
}

/** @returns the number of requests */
async function sendRequests(url: string, shouldContinue: (sent: number) => boolean): Promise<number> {
  const agent = new Agent({ keepAlive: true });
  let sent = 0;
  const sendInTurn = async (): Promise<void> => {
    while (shouldContinue(sent)) {
      sent++;
      await sendRequest(url, agent);
    }
  };
  await Promise.all(Array.from({ length: CONNECTIONS }, sendInTurn)).finally(() => agent.destroy());
  return sent;
}

function sendRequest(url: string, agent: Agent): Promise<void> {
  return new Promise((resolve, reject) => {
    get(url, { agent }, (response) => {
      if (response.statusCode !== 200) reject(new Error(`The route returned status ${String(response.statusCode)}.`));
      response.resume().once('close', resolve);
    }).on('error', reject);
  });
}

/** What an application pays for `LockModule` before it takes any lock. */
export function moduleCost(): Benchmark {
  let contest: Contest;
  return {
    name: 'Redis, a NestJS application that takes no lock, with and without LockModule',
    settings:
      `an empty route on Express, with ${String(CONNECTIONS)} connections; warm-up: ${String(WARM_UP_REQUESTS)} requests; ` +
      'the imports are measured in a new process, and include those of NestJS',
    better: 'less',
    around: (runRounds) =>
      withRedis(async ({ url }) => {
        contest = new Contest(url);
        try {
          await runRounds();
        } finally {
          await contest.close();
        }
      }),
    cases: {
      [WITHOUT_MODULE]: ({ ms }) => contest.measure(false, ms),
      [NESTJS_LOCKED]: ({ ms }) => contest.measure(true, ms),
    },
  };
}
