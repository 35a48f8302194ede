import { join } from 'node:path';
import { LABORATORY } from '../history/event.js';
import { Recorder } from '../history/recorder.js';
import { Bank } from './bank.js';
import type { Manner, Task } from './task.js';
import { TeamProcess } from './team-process.js';

/** What all processes of a team have in common. */
export type TeamTask = Omit<Task, 'process' | 'history' | 'url' | 'seed' | 'manner'>;

export interface TeamOptions {
  readonly task: TeamTask;
  /** Until they are told otherwise. */
  readonly manner: Manner;
  readonly processes: number;
  /** Where histories go. */
  readonly folder: string;
  readonly seed: number;
  /** The store, as the process of this place reaches it. */
  urlOf(place: number): string;
  /** What that process sees beside our own environment: another clock, for example. */
  environmentOf(place: number): NodeJS.ProcessEnv;
}

/** The processes that contend for the keys; whoever ends before its time is replaced in its place. */
export class Team {
  readonly bank = new Bank();
  readonly recorder: Recorder;
  readonly #members: TeamProcess[] = [];
  #manner: Manner;
  #started = 0;

  private constructor(private readonly options: TeamOptions) {
    this.#manner = options.manner;
    this.recorder = new Recorder(join(options.folder, 'laboratory.jsonl'), LABORATORY);
  }

  static async start(options: TeamOptions): Promise<Team> {
    const team = new Team(options);
    await Promise.all(Array.from({ length: options.processes }, (_, place) => team.fill(place)));
    return team;
  }

  get size(): number {
    return this.options.processes;
  }

  at(place: number): TeamProcess {
    const member = this.#members[place];
    if (!member) throw new Error(`Nobody is at place ${place}.`);
    return member;
  }

  get members(): readonly TeamProcess[] {
    return this.#members;
  }

  /** Starts a process in a place whose process has ended. */
  async fill(place: number): Promise<void> {
    const { task, folder, seed, urlOf, environmentOf } = this.options;
    const n = this.#started++;
    const process = `${place}.${n}`;
    const own = {
      process,
      history: join(folder, `${process}.jsonl`),
      url: urlOf(place),
      seed: seed * 1000 + n,
      manner: this.#manner,
    };
    this.#members[place] = await TeamProcess.start({ ...task, ...own }, this.bank, this.recorder, environmentOf(place));
  }

  /** All of them, and whoever takes the place of one of them. */
  behave(manner: Manner): void {
    this.#manner = manner;
    for (const member of this.#members) member.tell({ manner });
  }

  /** Has all of them close; settles when they have ended by themselves. */
  async close(): Promise<void> {
    for (const member of this.#members) member.tell({ close: true });
    await Promise.all(this.#members.map(({ ended }) => ended));
  }

  async kill(): Promise<void> {
    await Promise.all(this.#members.map((member) => member.kill()));
  }
}
