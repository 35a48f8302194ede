import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { EventEmitter, once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { type AcquireRequest, type Busy, type Hold, isBusy, type LockBackend } from '../../core/contract/backend.js';
import { LONG_LEASE_MS, type Rules, type RuleContext, expectSoon, tokenAfter } from './rule-context.js';

const RULES: Rules = {
  'a release grants the key to who waits': async (scene) => {
    const hold = await scene.expectGrant(scene.clientA);
    const waiting = await queued(scene, scene.clientB);
    await hold.release({ used: 1 });
    const next = await granted(waiting);
    assert.ok(next.first >= tokenAfter(hold, 1));
    await scene.expectBusy(scene.clientA);
    assert.equal(await next.release({ used: 1 }), true);
  },

  'tells the request when it has its place': async (scene) => {
    const places = new EventEmitter();
    let told = 0;
    places.on('told', () => told++);
    const onQueued = (): void => void places.emit('told');
    const hold = await scene.expectGrant(scene.clientA, { mayWait: true, onQueued });
    assert.equal(told, 0, 'told of a place though the key was free');
    const place = once(places, 'told');
    const waiting = ask(scene, scene.clientB, { leaseMs: 5 * scene.leaseMs, onQueued });
    await expectSoon('word of its place', place);
    const behind = await queued(scene, scene.clientA);
    // Long enough for the store to look again, which is no news.
    await sleep(2 * scene.leaseMs);
    await hold.release({ used: 1 });
    const next = await granted(waiting);
    assert.equal(told, 1, `told of its place ${String(told)} times`);
    await next.release({ used: 1 });
    await granted(behind);
  },

  'the key goes round in the order of asking, over all clients': async (scene) => {
    const order: number[] = [];
    const hold = await scene.expectGrant(scene.clientA);
    const waiting: Promise<void>[] = [];
    for (let i = 0; i < 6; i++) {
      const asked = await queued(scene, i % 3 === 0 ? scene.clientA : scene.clientB);
      const turn = async (): Promise<void> => {
        const mine = await granted(asked);
        order.push(i);
        await mine.release({ used: 1 });
      };
      waiting.push(turn());
    }
    await hold.release({ used: 1 });
    await expectSoon('everybody’s turn', Promise.all(waiting));
    assert.deepEqual(order, [0, 1, 2, 3, 4, 5]);
  },

  'who releases and asks again stands behind who waited': async (scene) => {
    let hold = await scene.expectGrant(scene.clientA);
    for (let round = 0; round < 10; round++) {
      const [mine, theirs] = round % 2 === 0 ? [scene.clientA, scene.clientB] : [scene.clientB, scene.clientA];
      const waiting = await queued(scene, theirs);
      const released = hold.release({ used: 1 });
      const again = ask(scene, mine);
      await released;
      hold = await granted(waiting);
      await giveUp(again);
    }
    await hold.release({ used: 1 });
  },

  'who gives up is passed over': async (scene) => {
    const hold = await scene.expectGrant(scene.clientA);
    const impatient = await queued(scene, scene.clientB);
    const patient = await queued(scene, scene.clientB);
    await giveUp(impatient);
    const early = await Promise.race([patient.answer, sleep(50)]);
    assert.equal(early, undefined, 'granted because the one before gave up, while the key was held');
    await hold.release({ used: 1 });
    await granted(patient);
  },

  'a grant that crosses with giving up goes to the next': async (scene) => {
    for (let round = 0; round < 20; round++) {
      const hold = await scene.expectGrant(scene.clientA);
      const impatient = await queued(scene, scene.clientB);
      const patient = await queued(scene, scene.clientA);
      const released = hold.release({ used: 1 });
      impatient.stop();
      const answer = await expectSoon('an answer', impatient.answer);
      if (!isBusy(answer)) await answer.release({ used: 0 });
      await released;
      const next = await granted(patient);
      await next.release({ used: 1 });
    }
  },

  'abandon takes back a place in the queue': async (scene) => {
    const owner = randomUUID();
    const hold = await scene.expectGrant(scene.clientA);
    const lostInterest = await queued(scene, scene.clientB, { owner });
    const patient = await queued(scene, scene.clientB);
    await scene.clientA.abandon(scene.key, owner);
    await hold.release({ used: 1 });
    await granted(patient);
    lostInterest.stop();
    await lostInterest.answer.catch(() => undefined);
  },

  'an expired key goes to who waits, and not before its end': async (scene) => {
    const asked = performance.now();
    const hold = await scene.expectGrant(scene.clientA, { leaseMs: scene.leaseMs });
    const waiting = await queued(scene, scene.clientB);
    scene.silence(scene.clientA);
    const next = await granted(waiting, scene.leaseMs);
    // A session ends as long after its last sign of life as the store sees fit.
    const end = hold.renew ? asked + scene.leaseMs - 5 : hold.deadline;
    assert.ok(performance.now() >= end, 'granted while the lease still ran');
    assert.equal(await next.release({ used: 1 }), true);
  },

  'a key that was kept goes to who waits when it is free': async (scene) => {
    const hold = await scene.expectGrant(scene.clientA);
    const waiting = await queued(scene, scene.clientB);
    const released = performance.now();
    await hold.release({ used: 1, keepMs: 100 });
    await granted(waiting);
    assert.ok(performance.now() >= released + 100 - 5, 'granted while the key was kept');
  },

  'a grant after waiting ends for its holder before it ends at the store': async (scene) => {
    const hold = await scene.expectGrant(scene.clientA);
    const waiting = await queued(scene, scene.clientB, { leaseMs: scene.leaseMs });
    await sleep(scene.leaseMs / 2);
    await hold.release({ used: 1 });
    const { deadline } = await granted(waiting);
    scene.silence(scene.clientB);
    const { at } = await scene.pollUntilGranted(scene.clientA);
    assert.ok(deadline < at, `${(deadline - at).toFixed(1)} ms too late`);
  },

  'a grant after waiting can be renewed to its full length': async (scene) => {
    const hold = await scene.expectGrant(scene.clientA);
    const waiting = await queued(scene, scene.clientB, { leaseMs: scene.leaseMs });
    await hold.release({ used: 1 });
    const next = await granted(waiting);
    if (next.renew === undefined) return;
    assert.notEqual(await next.renew(LONG_LEASE_MS), false);
    await sleep(2 * scene.leaseMs);
    await scene.expectBusy(scene.clientA);
  },

  'a waiter outlives many leases': async (scene) => {
    const hold = await scene.expectGrant(scene.clientA);
    const waiting = await queued(scene, scene.clientB, { leaseMs: scene.leaseMs });
    await sleep(3 * scene.leaseMs);
    await hold.release({ used: 1 });
    await granted(waiting);
  },
};

/** The rules of waiting, for the stores that queue: nothing to show on the others, where core does the waiting. */
export const queueRules: Rules = Object.fromEntries(
  Object.entries(RULES).map(([rule, check]) => [
    rule,
    async (scene: RuleContext) => {
      if (scene.clientA.waits) await check(scene);
    },
  ]),
);

interface Asked {
  readonly answer: Promise<Hold | Busy>;
  stop(): void;
}

function ask(scene: RuleContext, client: LockBackend, wish: Partial<AcquireRequest> = {}): Asked {
  const patience = new AbortController();
  const answer = scene.acquire(client, { mayWait: true, signal: patience.signal, ...wish });
  // Told where it is awaited.
  answer.catch(() => undefined);
  return {
    answer,
    stop: () => {
      patience.abort();
    },
  };
}

/** Asks for a key that is held, and waits for a place behind all who asked before. */
async function queued(scene: RuleContext, client: LockBackend, wish?: Partial<AcquireRequest>): Promise<Asked> {
  let onQueued!: () => void;
  const place = new Promise<void>((resolve) => (onQueued = resolve));
  const asked = ask(scene, client, { onQueued, ...wish });
  await expectSoon('word of its place', Promise.race([place, asked.answer]));
  return asked;
}

async function granted({ answer }: Asked, extraMs = 0): Promise<Hold> {
  if (extraMs > 0) await Promise.race([answer, sleep(extraMs)]);
  const hold = await expectSoon('a grant', answer);
  if (isBusy(hold)) assert.fail('the store answers busy to who waits');
  return hold;
}

async function giveUp(asked: Asked): Promise<void> {
  asked.stop();
  assert.ok(isBusy(await expectSoon('the end of waiting', asked.answer)));
}
