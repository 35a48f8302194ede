import type { ChildProcess } from 'node:child_process';
import { getChildFolder, receive, stopChild } from '../support/child.js';
import { sendRequests } from './requests.js';

export const WARM_UP_REQUESTS = 10_000;
/**
 * V8 decides early whether to allocate the objects of a code site directly in the old generation, and then keeps that
 * decision. An empty route therefore has one of two levels of cost in each process, with or without this package. That
 * difference is larger than the one to be measured.
 */
export const ROUTE_PROCESS = { execArgv: ['--no-allocation-site-pretenuring'] };
/** These requests precede each measurement, because the process has been idle. */
const LEAD_REQUESTS = 500;

interface Application {
  readonly child: ChildProcess;
  readonly url: string;
}

/** Keeps the application of each case for all rounds, so that V8 has optimised it. */
export class Applications {
  /** By case and build. */
  readonly #applications = new Map<string, Application>();

  /**
   * Returns the CPU time of a request, in µs.
   *
   * @param start starts a process that returns the result of `serve()`. It is called once for each name and build.
   */
  async measureCpu(name: string, start: () => ChildProcess, ms: number): Promise<number> {
    const key = `${name} ${getChildFolder()}`;
    const { child, url } = this.#applications.get(key) ?? (await this.#add(key, start()));
    await sendRequests(url, (sent) => sent < LEAD_REQUESTS);
    const cpuBefore = await readCpuMicros(child);
    const until = performance.now() + ms;
    const requests = await sendRequests(url, () => performance.now() < until);
    return ((await readCpuMicros(child)) - cpuBefore) / requests;
  }

  async stop(): Promise<void> {
    for (const { child } of this.#applications.values()) await stopChild(child);
    this.#applications.clear();
  }

  async #add(key: string, child: ChildProcess): Promise<Application> {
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
