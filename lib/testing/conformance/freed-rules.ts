import assert from 'node:assert/strict';
import { getEventListeners } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import type { LockBackend } from '../../core/contract/backend.js';
import { type Rules, type RuleContext, expectSoon } from './rule-context.js';

/** The rules of `freed`, for the stores that have it. */
export const freedRules: Rules = {
  'a release wakes who waits, in every client': async (scene) => {
    const hold = await scene.expectGrant(scene.clientA);
    const woken = [scene.clientA, scene.clientB, scene.clientB].map((client) => wait(scene, client));
    await sleep(50);
    await hold.release({ used: 1 });
    await expectSoon('waking everybody', Promise.all(woken));
  },

  'a release right after the call wakes too': async (scene) => {
    for (let round = 0; round < 20; round++) {
      const hold = await scene.expectGrant(scene.clientA);
      const woken = wait(scene, scene.clientB);
      await hold.release({ used: 1 });
      await expectSoon('waking', woken);
    }
  },

  'a release that keeps the key, or is not the first, wakes too': async (scene) => {
    const first = await scene.expectGrant(scene.clientA);
    const kept = wait(scene, scene.clientB);
    await first.release({ used: 1, keepMs: 30 });
    await expectSoon('waking', kept);
    const { hold } = await scene.pollUntilGranted(scene.clientA);
    const again = wait(scene, scene.clientB);
    await hold.release({ used: 1 });
    await expectSoon('waking again', again);
  },

  'a key that is free already wakes at once': async (scene) => {
    await expectSoon('waking for a fresh key', wait(scene, scene.clientB));
    const hold = await scene.expectGrant(scene.clientA);
    await hold.release({ used: 1 });
    await expectSoon('waking for a released key', wait(scene, scene.clientB));
  },

  'who waits for a held key sleeps': async (scene) => {
    await scene.expectGrant(scene.clientA);
    const patience = AbortSignal.timeout(200);
    let woken = 0;
    for (; woken < 20 && !patience.aborted && scene.clientB.freed !== undefined; woken++) {
      await expectSoon('the end of its signal', settled(wait(scene, scene.clientB, patience)));
    }
    assert.ok(woken < 20, `woken ${String(woken)} times within 200 ms for nothing`);
  },

  'ends when its signal aborts, and leaves no listener': async (scene) => {
    const hold = await scene.expectGrant(scene.clientA);
    const patience = new AbortController();
    const waits = [scene.clientB, scene.clientB].map((client) => settled(wait(scene, client, patience.signal)));
    await sleep(20);
    patience.abort();
    await expectSoon('the end of its signal', Promise.all(waits));
    assert.equal(getEventListeners(patience.signal, 'abort').length, 0);
    await expectSoon('an aborted signal', settled(wait(scene, scene.clientB, patience.signal)));
    await hold.release({ used: 1 });
    if (scene.fixture.residue !== undefined) assert.equal(await scene.fixture.residue(), 0);
  },

  'leaves no listener on its signal when it wakes': async (scene) => {
    const { signal } = new AbortController();
    const hold = await scene.expectGrant(scene.clientA);
    const woken = wait(scene, scene.clientB, signal);
    await hold.release({ used: 1 });
    await expectSoon('waking', woken);
    await expectSoon('waking for a free key', wait(scene, scene.clientB, signal));
    assert.equal(getEventListeners(signal, 'abort').length, 0);
  },
};

function wait(scene: RuleContext, client: LockBackend, signal = new AbortController().signal): Promise<void> {
  return client.freed?.(scene.key, signal) ?? Promise.resolve();
}

/** An aborted wait may end either way. */
function settled(promise: Promise<void>): Promise<void> {
  return promise.catch(() => undefined);
}
