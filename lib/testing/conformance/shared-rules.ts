import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { setImmediate, setTimeout as sleep } from 'node:timers/promises';
import { type AcquireRequest, type Busy, type Hold, isBusy, type LockBackend } from '../../core/contract/backend.js';
import { LONG_LEASE_MS, ROUNDING_MS, type Rules, type RuleContext, expectSoon, tokenAfter } from './rule-context.js';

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
    private readonly scene: RuleContext,
    private readonly client: LockBackend,
    wish: Partial<AcquireRequest>,
  ) {
    this.#signal = AbortSignal.any([this.#patience.signal, scene.endSignal]);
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
    const hold = await expectSoon('a grant for who waits', this.answer);
    if (isBusy(hold)) assert.fail('the store answers busy to who waits');
    return hold;
  }

  async #wait(): Promise<Hold | Busy> {
    const since = performance.now();
    for (;;) {
      const answer = await this.scene.acquire(this.client, this.#wish);
      if (!isBusy(answer) || this.#signal.aborted || this.client.waits) return answer;
      const { mode = 'exclusive', permits: most } = this.#wish;
      const round = AbortSignal.any([
        this.#signal,
        AbortSignal.timeout(Math.ceil(answer.remainingMs ?? LONG_LEASE_MS) + 1),
      ]);
      await this.client.freed?.(this.scene.key, round, since, { mode, permits: most }).catch(() => undefined);
      // A faulty store may call the key free and refuse it, again and again: timers must ring all the same.
      await setImmediate();
    }
  }
}

/** Settles when the store knows that somebody waits for the key alone: then no share is granted any more. */
async function untilNoted(scene: RuleContext, client: LockBackend): Promise<void> {
  const noted = async (): Promise<void> => {
    while (!scene.endSignal.aborted) {
      const answer = await scene.acquire(client, SHARED);
      if (isBusy(answer)) return;
      await answer.release({ used: 1 });
      await sleep(LOOK_AGAIN_MS);
    }
  };
  await expectSoon('word of who waits for the key alone', noted());
}

const RULES: Rules = {
  'several share a key, and nobody has it alone meanwhile': async (scene) => {
    const shares = [scene.clientA, scene.clientA, scene.clientB].map((client) => scene.expectGrant(client, SHARED));
    const [last, ...others] = await Promise.all(shares);
    for (const share of others) {
      assert.equal(await share.release({ used: 1 }), true);
      await scene.expectBusy(scene.clientA);
      await scene.expectBusy(scene.clientB);
    }
    assert.equal(await last?.release({ used: 1 }), true);
    const alone = await scene.expectGrant(scene.clientB);
    for (const client of [scene.clientA, scene.clientB]) await scene.expectBusy(client, SHARED);
    await alone.release({ used: 1 });
    await scene.expectGrant(scene.clientA, SHARED);
  },

  'tokens grow over shared holds': async (scene) => {
    let next = 0n;
    for (const wish of [{}, SHARED, {}, permits(2), SHARED, {}]) {
      const hold = await scene.expectGrant(scene.clientA, { turns: 5, ...wish });
      assert.ok(hold.first >= next, 'a token came twice or went backwards');
      const used = Math.min(3, hold.count);
      next = tokenAfter(hold, used);
      await hold.release({ used });
    }
  },

  'gives a repeated request for a share the same hold': async (scene) => {
    const wish = { ...permits(2), owner: randomUUID() };
    const first = await scene.expectGrant(scene.clientA, wish);
    const again = await scene.expectGrant(scene.clientA, wish);
    assert.equal(again.first, first.first);
    await scene.expectGrant(scene.clientB, permits(2));
    await scene.expectBusy(scene.clientB, permits(2));
    assert.equal(await again.release({ used: 1 }), true);
    await scene.expectGrant(scene.clientB, permits(2));
  },

  'a share ends by itself, whoever renews the others': async (scene) => {
    const { leaseMs } = scene;
    const asked = performance.now();
    const dead = await scene.expectGrant(scene.clientA, { ...SHARED, leaseMs });
    const alive = await scene.expectGrant(scene.clientB, { ...SHARED, leaseMs });
    scene.silence(scene.clientA);
    if (alive.renew) assert.notEqual(await alive.renew(LONG_LEASE_MS), false);
    await alive.release({ used: 1 });
    const { at } = await scene.pollUntilGranted(scene.clientB);
    const end = dead.renew ? asked + leaseMs - ROUNDING_MS : dead.deadline;
    assert.ok(at >= end, 'the key was granted while a share still ran');
  },

  'a share that is renewed outlives the others': async (scene) => {
    const { leaseMs } = scene;
    const alive = await scene.expectGrant(scene.clientB, { ...SHARED, leaseMs });
    if (alive.renew === undefined) return;
    assert.notEqual(await alive.renew(LONG_LEASE_MS), false);
    const dead = await scene.expectGrant(scene.clientA, { ...SHARED, leaseMs });
    await sleep(leaseMs + 2 * ROUNDING_MS);
    assert.equal(await dead.renew?.(LONG_LEASE_MS), false, 'a share that was over could be renewed');
    assert.equal(await dead.release({ used: 1 }), false);
    await scene.expectBusy(scene.clientA);
    assert.equal(await alive.release({ used: 1 }), true);
    await scene.expectGrant(scene.clientA);
  },

  'grants no more permits than there are': async (scene) => {
    const clients = [scene.clientA, scene.clientB, scene.clientA];
    const holds = await Promise.all(clients.map((client) => scene.expectGrant(client, permits(3))));
    for (const client of clients) await scene.expectBusy(client, permits(3));
    await scene.expectBusy(scene.clientB);
    for (const hold of holds) {
      assert.equal(await hold.release({ used: 1 }), true);
      await scene.expectGrant(scene.clientB, permits(3));
      await scene.expectBusy(scene.clientA, permits(3));
    }
  },

  'never has more holders than permits in a storm of attempts': async (scene) => {
    let holding = 0;
    let most = 0;
    let granted = 0;
    const until = performance.now() + 300;
    const work = async (client: LockBackend): Promise<void> => {
      while (performance.now() < until || granted === 0) {
        const answer = await scene.acquire(client, permits(3));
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
    await Promise.all(Array.from({ length: 12 }, (_, i) => work(i % 2 === 0 ? scene.clientA : scene.clientB)));
    assert.ok(most <= 3, `${String(most)} holders of 3 permits`);
  },

  'the smallest number of permits counts, as long as somebody holds one who names it': async (scene) => {
    const many = await scene.expectGrant(scene.clientA, permits(3));
    const few = await scene.expectGrant(scene.clientB, permits(2));
    await scene.expectBusy(scene.clientA, permits(3));
    await many.release({ used: 1 });
    const told = await scene.expectGrant(scene.clientA, permits(3));
    assert.equal(told.permits, 2, 'it is not told that only two permits count');
    await few.release({ used: 1 });
    const others = await Promise.all([1, 2].map(() => scene.expectGrant(scene.clientB, permits(3))));
    assert.deepEqual([others[1]?.permits, others.length], [undefined, 2]);
    await scene.expectBusy(scene.clientB, permits(3));
  },

  'a permit that is kept stays taken for so long': async (scene) => {
    const hold = await scene.expectGrant(scene.clientA, permits(1));
    const released = performance.now();
    assert.equal(await hold.release({ used: 1, keepMs: 100 }), true);
    const next = await new Waiter(scene, scene.clientB, permits(1)).granted(100);
    assert.ok(performance.now() >= released + 100 - ROUNDING_MS, 'granted while the permit was kept');
    assert.equal(await next.release({ used: 1 }), true);
  },

  'abandon takes back a share, and no other': async (scene) => {
    const owner = randomUUID();
    await scene.expectGrant(scene.clientA, { ...SHARED, owner });
    const other = await scene.expectGrant(scene.clientB, SHARED);
    await scene.clientA.abandon(scene.key, owner, SHARED);
    await scene.expectBusy(scene.clientA);
    assert.equal(await other.release({ used: 1 }), true);
    await scene.expectGrant(scene.clientA);
  },

  'a permit that is given back goes to who waits': async (scene) => {
    const holds = await Promise.all(
      [scene.clientA, scene.clientB].map((client) => scene.expectGrant(client, permits(2))),
    );
    const waiters = [scene.clientB, scene.clientA].map((client) => new Waiter(scene, client, permits(2)));
    const early = await Promise.race([...waiters.map(({ answer }) => answer), sleep(50)]);
    assert.equal(early, undefined, 'granted though all permits were taken');
    await Promise.all(holds.map((hold) => hold.release({ used: 1 })));
    for (const next of await Promise.all(waiters.map((waiter) => waiter.granted()))) await next.release({ used: 1 });
  },

  'who waits for the key alone is not passed over': async (scene) => {
    const first = await scene.expectGrant(scene.clientA, SHARED);
    assert.equal(await first.admits?.(), true, 'nobody waits, and it admits no one');
    const writer = new Waiter(scene, scene.clientB, {});
    await untilNoted(scene, scene.clientA);
    assert.equal(await first.admits?.(), false, 'it admits others though somebody waits');
    const readers = [scene.clientA, scene.clientB].map((client) => new Waiter(scene, client, SHARED));
    assert.equal(await first.release({ used: 1 }), true);
    const alone = await writer.granted();
    await scene.expectBusy(scene.clientA, SHARED);
    await alone.release({ used: 1 });
    await Promise.all(readers.map((reader) => reader.granted()));
  },

  'who waits for the key alone and gives up is in nobody’s way': async (scene) => {
    await scene.expectGrant(scene.clientA, SHARED);
    const writer = new Waiter(scene, scene.clientB, {});
    await untilNoted(scene, scene.clientA);
    const reader = new Waiter(scene, scene.clientA, SHARED);
    writer.giveUp();
    await writer.answer;
    await reader.granted(scene.leaseMs);
  },
};

/** The rules of shared holds and permits, for the stores that have them. */
export const sharedRules: Rules = Object.fromEntries(
  Object.entries(RULES).map(([rule, check]) => [
    rule,
    async (scene: RuleContext) => {
      if (scene.clientA.shares === true) await check(scene);
    },
  ]),
);
