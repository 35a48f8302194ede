import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';

const CHILD = join(process.cwd(), 'test/faults/refresh.child.mjs');
const PROCESSES = 4;

/** What a process says of a value. */
interface Said {
  readonly key: string;
  readonly what: 'asked' | 'loads' | 'answered' | 'error';
  readonly values?: readonly unknown[];
  readonly why?: string;
}

/** What came of a value for which all callers have asked. */
export interface Asked {
  /** How often a process has begun to load it. */
  loads: number;
  /** All that callers have got, each once. */
  readonly values: Set<unknown>;
  /** The timeouts and lost leases that the processes reported. Each can cause one more load. */
  readonly errors: string[];
}

interface AskOptions {
  /** Callers in each process. */
  readonly callers: number;
  /** A load lasts until all callers have asked, or until all have their answers. */
  readonly loadsUntil: 'asked' | 'answered';
  /** The first process that loads is killed. */
  readonly kills?: boolean;
}

/** Settles when every process that is still alive has done something. */
class Everybody {
  readonly #done = new Set<ChildProcess>();
  readonly all: Promise<void>;
  #resolve!: () => void;

  constructor(private readonly alive: () => readonly ChildProcess[]) {
    this.all = new Promise((resolve) => (this.#resolve = resolve));
  }

  has(child: ChildProcess): void {
    this.#done.add(child);
    this.look();
  }

  look(): void {
    if (this.alive().every((child) => this.#done.has(child))) this.#resolve();
  }
}

/** Four processes that share a cache. */
export class RefreshFleet {
  #children: readonly ChildProcess[] = [];
  readonly #hearers = new Map<string, (child: ChildProcess, said: Said) => void>();

  private constructor(private readonly urls: readonly [locks: string, cache: string]) {}

  static async start(locks: string, cache: string): Promise<RefreshFleet> {
    const fleet = new RefreshFleet([locks, cache]);
    await fleet.#fill();
    return fleet;
  }

  /** Has all callers ask at once. Settles when they have their answers, and a load has come to its end. */
  async ask(key: string, { callers, loadsUntil, kills = false }: AskOptions): Promise<Asked> {
    const result: Asked = { loads: 0, values: new Set(), errors: [] };
    const alive = (): readonly ChildProcess[] => this.#children;
    const everybody = { asked: new Everybody(alive), answered: new Everybody(alive) };
    // After an error, a process may wait for the load instead of returning the old value. The load must then end without its answer.
    let disturb: () => void = () => undefined;
    const disturbed = new Promise<void>((resolve) => (disturb = resolve));
    const loaded = new Promise<void>((resolve) => {
      this.#hearers.set(key, (child, { what, values = [], why = '' }) => {
        for (const value of values) result.values.add(value);
        if (what === 'error') {
          result.errors.push(why);
          disturb();
          return;
        }
        if (what !== 'loads') {
          everybody[what].has(child);
          return;
        }
        const value = `load ${++result.loads}`;
        const end = async (): Promise<void> => {
          await Promise.race([everybody[loadsUntil].all, disturbed]);
          if (kills && value === 'load 1') {
            await this.#kill(child);
            everybody.answered.look();
          } else {
            child.send({ command: 'loaded', key, value });
            resolve();
          }
        };
        void end();
      });
    });
    const options = { fresh: '5m', stale: '1h', lease: kills ? '3s' : '10s' };
    for (const child of this.#children) child.send({ command: 'ask', key, callers, options });
    await Promise.all([loaded, everybody.answered.all]);
    await this.#fill();
    return result;
  }

  /** Ends all in order: what still goes on in the background comes to its end. */
  async close(): Promise<void> {
    const ends = this.#children.map(async (child) => {
      const gone = once(child, 'exit');
      child.send({ command: 'close' });
      await gone;
    });
    await Promise.all(ends);
    this.#children = [];
  }

  /** For a test that has failed. */
  kill(): void {
    for (const child of this.#children) child.kill('SIGKILL');
  }

  async #fill(): Promise<void> {
    const missing = PROCESSES - this.#children.length;
    const added = Array.from({ length: missing }, () => fork(CHILD, this.urls, { execArgv: ['--no-warnings'] }));
    this.#children = [...this.#children, ...added];
    await Promise.all(added.map((child) => once(child, 'message')));
    for (const child of added) child.on('message', (said: Said) => this.#hearers.get(said.key)?.(child, said));
  }

  async #kill(child: ChildProcess): Promise<void> {
    const gone = once(child, 'exit');
    child.kill('SIGKILL');
    await gone;
    this.#children = this.#children.filter((one) => one !== child);
  }
}
