import { join } from 'node:path';
import { HARNESS } from '../history/event.js';
import { Recorder } from '../history/recorder.js';
import { RegisterServer } from './register-server.js';
import type { WorkloadProfile, WorkerConfig } from './worker-config.js';
import { WorkerProcess } from './worker-process.js';

/** The configuration that all workers of a pool share. */
export type SharedWorkerConfig = Omit<WorkerConfig, 'process' | 'history' | 'url' | 'seed' | 'profile'>;

export interface WorkerPoolOptions {
  readonly config: SharedWorkerConfig;
  /** The initial profile. */
  readonly profile: WorkloadProfile;
  readonly processes: number;
  /** The folder for the history files. */
  readonly folder: string;
  readonly seed: number;
  /** Returns the backend URL for the worker in this slot. */
  getUrl(slot: number): string;
  /** Returns additional environment variables for the worker in this slot, for example to give it its own clock. */
  getEnvironment(slot: number): NodeJS.ProcessEnv;
}

/** The worker processes that compete for the keys. Each has a numbered slot, in which a fault can replace it. */
export class WorkerPool {
  readonly registers = new RegisterServer();
  readonly recorder: Recorder;
  /** Whether a worker has been replaced after a crash. */
  hadCrash = false;
  readonly #workers: WorkerProcess[] = [];
  #profile: WorkloadProfile;
  #started = 0;

  private constructor(private readonly options: WorkerPoolOptions) {
    this.#profile = options.profile;
    this.recorder = new Recorder(join(options.folder, 'harness.jsonl'), HARNESS);
  }

  static async start(options: WorkerPoolOptions): Promise<WorkerPool> {
    const pool = new WorkerPool(options);
    await Promise.all(Array.from({ length: options.processes }, (_, slot) => pool.startWorker(slot)));
    return pool;
  }

  get size(): number {
    return this.options.processes;
  }

  at(slot: number): WorkerProcess {
    const worker = this.#workers[slot];
    if (!worker) throw new Error(`There is no worker in slot ${slot}.`);
    return worker;
  }

  get workers(): readonly WorkerProcess[] {
    return this.#workers;
  }

  /** Starts a worker in a slot that is empty or whose worker has ended. */
  async startWorker(slot: number): Promise<void> {
    const { config, folder, seed, getUrl, getEnvironment } = this.options;
    if (this.#workers[slot]?.hasCrashed) this.hadCrash = true;
    const n = this.#started++;
    const process = `${slot}.${n}`;
    const workerConfig = {
      process,
      history: join(folder, `${process}.jsonl`),
      url: getUrl(slot),
      seed: seed * 1000 + n,
      profile: this.#profile,
    };
    this.#workers[slot] = await WorkerProcess.start(
      { ...config, ...workerConfig },
      this.registers,
      this.recorder,
      getEnvironment(slot),
    );
  }

  /** Changes the profile of all current and future workers. */
  setProfile(profile: WorkloadProfile): void {
    this.#profile = profile;
    for (const worker of this.#workers) worker.send({ profile });
  }

  /** Closes all workers gracefully, and resolves when they have exited. */
  async close(): Promise<void> {
    for (const worker of this.#workers) worker.send({ close: true });
    await Promise.all(this.#workers.map(({ ended }) => ended));
  }

  async kill(): Promise<void> {
    await Promise.all(this.#workers.map((worker) => worker.kill()));
  }
}
