import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { printNote } from '../support/print-note.js';
import { Child } from '../support/processes/child.js';
import { createSeededRandom } from '../support/random.js';
import { timeoutForRounds, rounds, SEED, firstInQuickRun } from '../support/rounds.js';
import {
  type DedicatedBackend,
  DEDICATED_BACKEND_NAMES,
  DEDICATED_BACKENDS,
} from '../support/security/dedicated-backends.js';
import { pollUntil } from '../support/timing/poll-until.js';

const CHILD = join(process.cwd(), 'test/faults/leaders.child.mjs');
const CANDIDATES = 4;
const TERMS = rounds('terms');

/**
 * A message from a leader: either a time at which it still held the lease, or the time at which its callback settled.
 */
interface LeaderMessage {
  readonly token: string;
  readonly at?: number;
  readonly settledAt?: number;
}

type Candidate = Child<LeaderMessage, 'fail' | 'close'>;

/** The period in which a process reported that it was the leader. */
interface Term {
  readonly leader: Candidate;
  readonly from: number;
  to: number;
  settledAt: number | undefined;
}

/** The processes that compete for one role, and the terms that they report. */
class Candidates {
  readonly terms = new Map<string, Term>();
  readonly #children = new Set<Candidate>();

  constructor(private readonly url: string) {
    for (let i = 0; i < CANDIDATES; i++) this.add();
  }

  add(): void {
    const child: Candidate = new Child(CHILD, [this.url], { execArgv: ['--no-warnings'] });
    this.#children.add(child);
    child.onMessage(({ token, at, settledAt }) => {
      const term = this.terms.get(token);
      if (term && at !== undefined) term.to = at;
      else if (term) term.settledAt = settledAt;
      else if (at !== undefined) this.terms.set(token, { leader: child, from: at, to: at, settledAt: undefined });
    });
  }

  /** Waits for a term that is newer than `last`. */
  async next(last: Term | undefined): Promise<Term> {
    const newest = () => [...this.terms.values()].at(-1);
    await pollUntil('a new leader is elected', () => Promise.resolve(newest() !== last), 60_000);
    return newest()!;
  }

  async stop(): Promise<void> {
    await Promise.all([...this.#children].map((child) => child.stop()));
  }
}

/** The ways to end a term. Each resolves when the next term can begin. */
const TERM_ENDINGS: Readonly<Record<string, (term: Term, candidates: Candidates) => Promise<unknown>>> = {
  async kill({ leader }, candidates) {
    leader.kill('SIGKILL');
    candidates.add();
    await leader.exited;
  },
  async stop(term, candidates) {
    term.leader.kill('SIGSTOP');
    await candidates.next(term);
    term.leader.kill('SIGCONT');
  },
  async error({ leader }) {
    leader.send('fail');
    return Promise.resolve();
  },
  async shutdown({ leader }, candidates) {
    leader.send('close');
    candidates.add();
    await leader.exited;
  },
};

describe.each(firstInQuickRun(['redis', ...DEDICATED_BACKEND_NAMES.filter((name) => name !== 'redis')] as const))(
  'leaders on %s',
  (name) => {
    let backend: DedicatedBackend;
    let candidates: Candidates;

    beforeAll(async () => {
      backend = await DEDICATED_BACKENDS[name]();
      candidates = new Candidates(backend.url);
    }, 120_000);
    afterAll(async () => {
      await candidates.stop();
      await backend.stop();
    });

    it(
      `never has two leaders concurrently, in ${TERMS} terms that end with a kill, a stop, an error or a shutdown`,
      async () => {
        const random = createSeededRandom(SEED);
        const gapsMs: number[] = [];
        let term: Term | undefined;
        for (let i = 0; i < TERMS; i++) {
          const previous = term;
          term = await candidates.next(previous);
          if (previous?.settledAt !== undefined) gapsMs.push(term.from - previous.settledAt);
          await sleep(40 * random());
          const [endTerm] = Object.values(TERM_ENDINGS).slice(i % 4);
          await endTerm!(term, candidates);
        }
        await candidates.next(term);

        const terms = [...candidates.terms.values()];
        const overlaps = terms.filter(({ from }, i) => i > 0 && from <= terms[i - 1]!.to);
        expect(overlaps.map(({ from, to }) => ({ from, to }))).toEqual([]);
        expect(terms.length).toBeGreaterThan(TERMS);
        if ('LEADER_WAITS' in process.env) {
          const sorted = gapsMs.sort((a, b) => a - b);
          printNote(
            `${name}: time between the end of a term and the next leader: p50 ${sorted[sorted.length >> 1]?.toFixed(1)} ms`,
          );
        }
      },
      timeoutForRounds(300_000),
    );
  },
);
