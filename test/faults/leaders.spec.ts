import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { type OwnStore, STORE_NAMES, STORES } from '../integration/security/stores.js';
import { askUntil } from '../support/timing/ask-until.js';
import { seeded } from '../support/random.js';
import { boundOfRounds, rounds, SEED, some } from '../support/rounds.js';

const CHILD = join(process.cwd(), 'test/faults/leaders.child.mjs');
const CANDIDATES = 4;
const TERMS = rounds('terms');

/** What a leader says: when it still led, and when its function had ended. */
interface Told {
  readonly token: string;
  readonly at?: number;
  readonly settledAt?: number;
}

/** From when to when somebody was seen to lead. */
interface Term {
  readonly leader: ChildProcess;
  readonly from: number;
  to: number;
  settledAt: number | undefined;
}

/** Processes that stand for one role, and what they say of it. */
class Candidates {
  readonly terms = new Map<string, Term>();
  readonly #all = new Set<ChildProcess>();

  constructor(private readonly url: string) {
    for (let i = 0; i < CANDIDATES; i++) this.add();
  }

  add(): void {
    const child = fork(CHILD, [this.url], { execArgv: ['--no-warnings'] });
    this.#all.add(child);
    child.on('message', ({ token, at, settledAt }: Told) => {
      const term = this.terms.get(token);
      if (term && at !== undefined) term.to = at;
      else if (term) term.settledAt = settledAt;
      else if (at !== undefined) this.terms.set(token, { leader: child, from: at, to: at, settledAt: undefined });
    });
    child.once('exit', () => this.#all.delete(child));
  }

  /** Settles when somebody leads whose term is another than this one. */
  async next(last: Term | undefined): Promise<Term> {
    const newest = () => [...this.terms.values()].at(-1);
    await askUntil('somebody leads', () => Promise.resolve(newest() !== last), 60_000);
    return newest()!;
  }

  async stop(): Promise<void> {
    for (const child of this.#all) child.kill('SIGKILL');
    await Promise.all([...this.#all].map((child) => once(child, 'exit')));
  }
}

/** How a term ends; settles when the next one may begin. */
const ENDS: Readonly<Record<string, (term: Term, all: Candidates) => Promise<unknown>>> = {
  async kill({ leader }, all) {
    leader.kill('SIGKILL');
    all.add();
    await once(leader, 'exit');
  },
  async stop(term, all) {
    term.leader.kill('SIGSTOP');
    await all.next(term);
    term.leader.kill('SIGCONT');
  },
  async error({ leader }) {
    leader.send('fail');
    return Promise.resolve();
  },
  async shutdown({ leader }, all) {
    leader.send('close');
    all.add();
    await once(leader, 'exit');
  },
};

describe.each(some(['redis', ...STORE_NAMES.filter((name) => name !== 'redis')] as const))('leaders on %s', (name) => {
  let store: OwnStore;
  let all: Candidates;

  beforeAll(async () => {
    store = await STORES[name]();
    all = new Candidates(store.url);
  }, 120_000);
  afterAll(async () => {
    await all.stop();
    await store.stop();
  });

  it(
    `never two at once, in ${TERMS} terms that end by a kill, a stop, an error or a shutdown`,
    async () => {
      const random = seeded(SEED);
      const waits: number[] = [];
      let term: Term | undefined;
      for (let i = 0; i < TERMS; i++) {
        const before = term;
        term = await all.next(before);
        if (before?.settledAt !== undefined) waits.push(term.from - before.settledAt);
        await sleep(40 * random());
        const [end] = Object.values(ENDS).slice(i % 4);
        await end!(term, all);
      }
      await all.next(term);

      const terms = [...all.terms.values()];
      const overlaps = terms.filter(({ from }, i) => i > 0 && from <= terms[i - 1]!.to);
      expect(overlaps.map(({ from, to }) => ({ from, to }))).toEqual([]);
      expect(terms.length).toBeGreaterThan(TERMS);
      if ('LEADER_WAITS' in process.env) {
        const sorted = waits.sort((a, b) => a - b);
        console.log(
          `${name}: from the end of a leader to the next one, p50 ${sorted[sorted.length >> 1]?.toFixed(1)} ms`,
        );
      }
    },
    boundOfRounds(300_000),
  );
});
