import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { type MarkStore, MAX_MARK_LENGTH } from '../../core/contract/marks.js';
import { EDGE_CASE_KEYS } from './edge-case-keys.js';
import { ROUNDING_MS, type Rules, type RuleContext } from './rule-context.js';

type Check = (scene: RuleContext, one: MarkStore, two: MarkStore) => Promise<void>;

/** Only of a store that has marks. */
function ofMarks(check: Check): Rules[string] {
  return async (scene) => {
    const { clientA: one, clientB: two } = scene;
    if (one.marks && two.marks) await check(scene, one.marks, two.marks);
  };
}

/** How far the clocks of a test and of its store may be apart, in ms. */
const CLOCKS_APART_MS = 60_000;

export const markRules: Rules = {
  'a key has no mark at first, and the store tells its time': ofMarks(async ({ key }, one) => {
    const before = await one.read(key);
    assert.equal(before.text, undefined);
    assert.ok(Math.abs(before.now - Date.now()) < CLOCKS_APART_MS, `it tells ${String(before.now)}`);
    await sleep(2 * ROUNDING_MS);
    assert.ok((await one.read(key)).now > before.now, 'its time stands still');
  }),

  'puts a mark only where the expected one stands': ofMarks(async ({ key }, one, two) => {
    assert.equal(await one.replace(key, 'a', 'b'), false);
    assert.equal((await two.read(key)).text, undefined);
    assert.equal(await one.replace(key, undefined, 'a'), true);
    assert.equal(await two.replace(key, undefined, 'b'), false);
    assert.equal(await two.replace(key, 'x', 'b'), false);
    assert.equal((await two.read(key)).text, 'a');
    assert.equal(await two.replace(key, 'a', 'b'), true);
    assert.equal((await one.read(key)).text, 'b');
  }),

  'answers a repeated call as the first one': ofMarks(async ({ key }, one, two) => {
    for (const [expected, text] of [[undefined, 'a'] as const, ['a', 'b'] as const]) {
      assert.equal(await one.replace(key, expected, text), true);
      assert.equal(await one.replace(key, expected, text), true);
    }
    assert.equal(await two.replace(key, 'b', 'c'), true);
    assert.equal(await one.replace(key, 'a', 'b'), false);
  }),

  'of many who put a mark at once, one does': ofMarks(async ({ key }, one, two) => {
    let expected: string | undefined;
    for (const round of ['first', 'second']) {
      const texts = Array.from({ length: 16 }, (_, i) => `${round} ${String(i)}`);
      const puts = texts.map((text, i) => (i % 2 === 0 ? one : two).replace(key, expected, text));
      const put = (await Promise.all(puts)).flatMap((done, i) => (done ? texts[i] : []));
      assert.equal(put.length, 1);
      expected = (await one.read(key)).text;
      assert.equal(expected, put[0]);
    }
  }),

  'keeps the longest text as it is': ofMarks(async ({ key }, one, two) => {
    const ascii = Array.from({ length: 95 }, (_, i) => String.fromCharCode(32 + i)).join('');
    const text = ascii.repeat(11).slice(0, MAX_MARK_LENGTH);
    assert.equal(await one.replace(key, undefined, text), true);
    assert.equal((await two.read(key)).text, text);
    assert.equal(await two.replace(key, text.toLowerCase(), 'a'), false);
    assert.equal(await two.replace(key, text, 'a'), true);
  }),

  'a lock and the mark of its key do not touch each other': ofMarks(async (scene, one, two) => {
    const { key } = scene;
    const hold = await scene.expectGrant(scene.clientA);
    assert.equal(await two.replace(key, undefined, 'a'), true);
    await scene.expectBusy(scene.clientB);
    assert.equal(await hold.release({ used: 1 }), true);
    assert.equal((await two.read(key)).text, 'a');
    await (await scene.expectGrant(scene.clientB)).release({ used: 1 });
    assert.equal(await one.replace(key, 'a', 'b'), true);
  }),

  'forgets a mark after the time that it is to be kept': ofMarks(async (scene, one, two) => {
    const { key, leaseMs } = scene;
    assert.equal(await one.replace(key, undefined, 'a', leaseMs), true);
    assert.equal(await one.replace(`${key}:kept`, undefined, 'a', 60_000), true);
    assert.equal((await two.read(key)).text, 'a');
    await sleep(leaseMs + 2 * ROUNDING_MS);
    assert.equal((await two.read(key)).text, undefined);
    assert.equal(await two.replace(key, 'a', 'b'), false);
    assert.equal(await two.replace(key, undefined, 'b'), true);
    assert.equal((await one.read(`${key}:kept`)).text, 'a');
    await sleep(leaseMs + 2 * ROUNDING_MS);
    assert.equal((await one.read(key)).text, 'b');
  }),

  'keeps the marks of hostile keys apart': ofMarks(async (_scene, one, two) => {
    for (const [i, key] of EDGE_CASE_KEYS.entries()) assert.equal(await one.replace(key, undefined, String(i)), true);
    for (const [i, key] of EDGE_CASE_KEYS.entries()) assert.equal((await two.read(key)).text, String(i));
  }),

  'marks outlive the connection': ofMarks(async ({ key, clientA: client }, one, two) => {
    assert.equal(await one.replace(key, undefined, 'a'), true);
    await client.close?.();
    assert.equal((await one.read(key)).text, 'a');
    assert.equal((await two.read(key)).text, 'a');
  }),
};
