import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { setImmediate, setTimeout as sleep } from 'node:timers/promises';
import { type AcquireRequest, type Busy, type Hold, isBusy, type LockBackend } from '../../core/contract/backend.js';
import { LONG_MS, ROUNDING_MS, type Rules, type Scene, soon, tokenAfter } from './backend-suite.scene.js';

const SHARED = { mode: 'shared' } as const;
const LOOK_AGAIN_MS = 5;

function permits(count: number): Partial<AcquireRequest> {
  return { mode: 'shared', permits: count };
}

/** Somebody who waits until the key is his, whether the store queues or has him ask again. */
class Waiter {
  readonly #patience = new AbortController();
  readonly #signal: AbortSignal;
  readonly answer: Promise<Hold | Busy>;
  readonly #wish: Partial<AcquireRequest>;

  constructor(
    private readonly scene: Scene,
    private readonly client: LockBackend,
    wish: Partial<AcquireRequest>,
  ) {
    this.#signal = AbortSignal.any([this.#patience.signal, scene.over]);
    this.#wish = { owner: randomUUID(), mayWait: true, signal: this.#signal, ...wish };
    this.answer = this.#wait();
    // Told where it is awaited.
    this.answer.catch(() => undefined);
  }

  giveUp(): void {
    this.#patience.abort();
  }

  async granted(extraMs = 0): Promise<Hold> {
    if (extraMs > 0) await Promise.race([this.answer, sleep(extraMs)]);
    const hold = await soon('a grant for who waits', this.answer);
    if (isBusy(hold)) assert.fail('the store answers busy to who waits');
    return hold;
  }

  async #wait(): Promise<Hold | Busy> {
    const since = performance.now();
    for (;;) {
      const answer = await this.scene.ask(this.client, this.#wish);
      if (!isBusy(answer) || this.#signal.aborted || this.client.waits) return answer;
      const { mode = 'exclusive', permits: most } = this.#wish;
      const round = AbortSignal.any([this.#signal, AbortSignal.timeout(Math.ceil(answer.remainingMs ?? LONG_MS) + 1)]);
      await this.client.freed?.(this.scene.key, round, since, { mode, permits: most }).catch(() => undefined);
      // A faulty store may call the key free and refuse it, again and again: timers must ring all the same.
      await setImmediate();
    }
  }
}

/** Settles when the store knows that somebody waits for the key alone: then no share is granted any more. */
async function untilNoted(scene: Scene, client: LockBackend): Promise<void> {
  const noted = async (): Promise<void> => {
    while (!scene.over.aborted) {
      const answer = await scene.ask(client, SHARED);
      if (isBusy(answer)) return;
      await answer.release({ used: 1 });
      await sleep(LOOK_AGAIN_MS);
    }
  };
  await soon('word of who waits for the key alone', noted());
}

const RULES: Rules = {
  'several share a key, and nobody has it alone meanwhile': async (scene) => {
    const shares = [scene.one, scene.one, scene.two].map((client) => scene.granted(client, SHARED));
    const [last, ...others] = await Promise.all(shares);
    for (const share of others) {
      assert.equal(await share.release({ used: 1 }), true);
      await scene.refused(scene.one);
      await scene.refused(scene.two);
    }
    assert.equal(await last?.release({ used: 1 }), true);
    const alone = await scene.granted(scene.two);
    for (const client of [scene.one, scene.two]) await scene.refused(client, SHARED);
    await alone.release({ used: 1 });
    await scene.granted(scene.one, SHARED);
  },

  'tokens grow over shared holds': async (scene) => {
    let next = 0n;
    for (const wish of [{}, SHARED, {}, permits(2), SHARED, {}]) {
      const hold = await scene.granted(scene.one, { turns: 5, ...wish });
      assert.ok(hold.first >= next, 'a token came twice or went backwards');
      const used = Math.min(3, hold.count);
      next = tokenAfter(hold, used);
      await hold.release({ used });
    }
  },

  'gives a repeated request for a share the same hold': async (scene) => {
    const wish = { ...permits(2), owner: randomUUID() };
    const first = await scene.granted(scene.one, wish);
    const again = await scene.granted(scene.one, wish);
    assert.equal(again.first, first.first);
    await scene.granted(scene.two, permits(2));
    await scene.refused(scene.two, permits(2));
    assert.equal(await again.release({ used: 1 }), true);
    await scene.granted(scene.two, permits(2));
  },

  'a share ends by itself, whoever renews the others': async (scene) => {
    const { leaseMs } = scene;
    const asked = performance.now();
    const dead = await scene.granted(scene.one, { ...SHARED, leaseMs });
    const alive = await scene.granted(scene.two, { ...SHARED, leaseMs });
    scene.silence(scene.one);
    if (alive.renew) assert.notEqual(await alive.renew(LONG_MS), false);
    await alive.release({ used: 1 });
    const { at } = await scene.grantedAtLast(scene.two);
    const end = dead.renew ? asked + leaseMs - ROUNDING_MS : dead.deadline;
    assert.ok(at >= end, 'the key was granted while a share still ran');
  },

  'a share that is renewed outlives the others': async (scene) => {
    const { leaseMs } = scene;
    const alive = await scene.granted(scene.two, { ...SHARED, leaseMs });
    if (alive.renew === undefined) return;
    assert.notEqual(await alive.renew(LONG_MS), false);
    const dead = await scene.granted(scene.one, { ...SHARED, leaseMs });
    await sleep(leaseMs + 2 * ROUNDING_MS);
    assert.equal(await dead.renew?.(LONG_MS), false, 'a share that was over could be renewed');
    assert.equal(await dead.release({ used: 1 }), false);
    await scene.refused(scene.one);
    assert.equal(await alive.release({ used: 1 }), true);
    await scene.granted(scene.one);
  },

  'grants no more permits than there are': async (scene) => {
    const clients = [scene.one, scene.two, scene.one];
    const holds = await Promise.all(clients.map((client) => scene.granted(client, permits(3))));
    for (const client of clients) await scene.refused(client, permits(3));
    await scene.refused(scene.two);
    for (const hold of holds) {
      assert.equal(await hold.release({ used: 1 }), true);
      await scene.granted(scene.two, permits(3));
      await scene.refused(scene.one, permits(3));
    }
  },

  'never has more holders than permits in a storm of attempts': async (scene) => {
    let holding = 0;
    let most = 0;
    let granted = 0;
    const until = performance.now() + 300;
    const work = async (client: LockBackend): Promise<void> => {
      while (performance.now() < until || granted === 0) {
        const answer = await scene.ask(client, permits(3));
        if (isBusy(answer)) {
          await sleep(1);
          continue;
        }
        most = Math.max(most, ++holding);
        granted++;
        await sleep(1);
        holding--;
        await answer.release({ used: 1 });
      }
    };
    await Promise.all(Array.from({ length: 12 }, (_, i) => work(i % 2 === 0 ? scene.one : scene.two)));
    assert.ok(most <= 3, `${String(most)} holders of 3 permits`);
  },

  'the smallest number of permits counts, as long as somebody holds one who names it': async (scene) => {
    const many = await scene.granted(scene.one, permits(3));
    const few = await scene.granted(scene.two, permits(2));
    await scene.refused(scene.one, permits(3));
    await many.release({ used: 1 });
    const told = await scene.granted(scene.one, permits(3));
    assert.equal(told.permits, 2, 'it is not told that only two permits count');
    await few.release({ used: 1 });
    const others = await Promise.all([1, 2].map(() => scene.granted(scene.two, permits(3))));
    assert.deepEqual([others[1]?.permits, others.length], [undefined, 2]);
    await scene.refused(scene.two, permits(3));
  },

  'a permit that is kept stays taken for so long': async (scene) => {
    const hold = await scene.granted(scene.one, permits(1));
    const released = performance.now();
    assert.equal(await hold.release({ used: 1, keepMs: 100 }), true);
    const next = await new Waiter(scene, scene.two, permits(1)).granted(100);
    assert.ok(performance.now() >= released + 100 - ROUNDING_MS, 'granted while the permit was kept');
    assert.equal(await next.release({ used: 1 }), true);
  },

  'abandon takes back a share, and no other': async (scene) => {
    const owner = randomUUID();
    await scene.granted(scene.one, { ...SHARED, owner });
    const other = await scene.granted(scene.two, SHARED);
    await scene.one.abandon(scene.key, owner, SHARED);
    await scene.refused(scene.one);
    assert.equal(await other.release({ used: 1 }), true);
    await scene.granted(scene.one);
  },

  'a permit that is given back goes to who waits': async (scene) => {
    const holds = await Promise.all([scene.one, scene.two].map((client) => scene.granted(client, permits(2))));
    const waiters = [scene.two, scene.one].map((client) => new Waiter(scene, client, permits(2)));
    const early = await Promise.race([...waiters.map(({ answer }) => answer), sleep(50)]);
    assert.equal(early, undefined, 'granted though all permits were taken');
    await Promise.all(holds.map((hold) => hold.release({ used: 1 })));
    for (const next of await Promise.all(waiters.map((waiter) => waiter.granted()))) await next.release({ used: 1 });
  },

  'who waits for the key alone is not passed over': async (scene) => {
    const first = await scene.granted(scene.one, SHARED);
    assert.equal(await first.admits?.(), true, 'nobody waits, and it admits no one');
    const writer = new Waiter(scene, scene.two, {});
    await untilNoted(scene, scene.one);
    assert.equal(await first.admits?.(), false, 'it admits others though somebody waits');
    const readers = [scene.one, scene.two].map((client) => new Waiter(scene, client, SHARED));
    assert.equal(await first.release({ used: 1 }), true);
    const alone = await writer.granted();
    await scene.refused(scene.one, SHARED);
    await alone.release({ used: 1 });
    await Promise.all(readers.map((reader) => reader.granted()));
  },

  'who waits for the key alone and gives up is in nobody’s way': async (scene) => {
    await scene.granted(scene.one, SHARED);
    const writer = new Waiter(scene, scene.two, {});
    await untilNoted(scene, scene.one);
    const reader = new Waiter(scene, scene.one, SHARED);
    writer.giveUp();
    await writer.answer;
    await reader.granted(scene.leaseMs);
  },
};

/** The rules of shared holds and permits, for the stores that have them. */
export const sharedRules: Rules = Object.fromEntries(
  Object.entries(RULES).map(([rule, check]) => [
    rule,
    async (scene: Scene) => {
      if (scene.one.shares === true) await check(scene);
    },
  ]),
);
