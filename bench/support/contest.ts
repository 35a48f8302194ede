/*
 * The method of every comparison of cost. The speed of a machine drifts within seconds, and a new process runs code that
 * is not optimised yet. Each case therefore keeps its processes for all rounds, and the cases take short turns on the same
 * servers. `measure.ts` schedules the turns.
 */

import type { ChildProcess, ForkOptions } from 'node:child_process';
import type { Benchmark, Measure } from './benchmark.js';
import { getChildFolder, receive, startChild, stopChild } from './child.js';
import { type Contestant, serveTurns, type TakeTurn } from './contestant.work.js';

/** The processes of one comparison. They stay alive until its last round has ended. */
class Processes {
  readonly #children: ChildProcess[] = [];

  /**
   * Starts a process, and waits until `contestant` has returned in it.
   *
   * @param module the path of the module that exports `contestant`, relative to `bench/` and without an extension
   * @param node the flags of Node
   * @returns a function that calls the contestant's function in that process
   */
  async start<Input, Turn extends TakeTurn>(
    module: string,
    contestant: Contestant<Input, Turn>,
    input: Input,
    node: Pick<ForkOptions, 'execArgv'> = {},
  ): Promise<Turn> {
    const child = startChild('support/contestant.work', serveTurns, { module, name: contestant.name, input }, node);
    this.#children.push(child);
    await receive(child);

    const takeTurn = (...args: never[]): Promise<unknown> => {
      child.send(args);
      return receive(child);
    };
    return takeTurn as Turn;
  }

  async stop(): Promise<void> {
    await Promise.all(this.#children.map(stopChild));
  }
}

/** Starts and warms up the processes of a case, and returns the function that measures one turn. */
export type StartCase<Servers> = (processes: Processes, servers: Servers) => Promise<Measure>;

interface Contest<Servers> {
  readonly turnMs: number;
  /** Runs `work` with the servers that all cases share. */
  readonly withServers: (work: (servers: Servers) => Promise<void>) => Promise<void>;
  /** Each case starts before its first turn, once for each build. */
  readonly cases: Readonly<Record<string, StartCase<Servers>>>;
}

export function createContest<Servers>({
  turnMs,
  withServers,
  cases,
}: Contest<Servers>): Pick<Benchmark, 'turnMs' | 'around' | 'cases'> {
  let getMeasure: (name: string, start: StartCase<Servers>) => Promise<Measure>;

  const around: Benchmark['around'] = (runRounds) =>
    withServers(async (servers) => {
      const processes = new Processes();
      const started = new Map<string, Measure>();
      getMeasure = async (name, start) => {
        const key = `${name} ${getChildFolder()}`;
        const measure = started.get(key) ?? (await start(processes, servers));
        started.set(key, measure);
        return measure;
      };

      try {
        await runRounds();
      } finally {
        await processes.stop();
      }
    });

  const measures = Object.entries(cases).map(([name, start]): [string, Measure] => [
    name,
    async (scale) => await (await getMeasure(name, start))(scale),
  ]);
  return { turnMs, around, cases: Object.fromEntries(measures) };
}
