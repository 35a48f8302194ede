import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { type MarkStore, MAX_MARK_LENGTH } from '../../core/contract/marks.js';
import { EDGE_CASE_KEYS } from './edge-case-keys.js';
import { ROUNDING_MS, type Rules, type RuleContext } from './rule-context.js';

type Check = (context: RuleContext, marksA: MarkStore, marksB: MarkStore) => Promise<void>;

/** Wraps a check so that it only runs on a backend that supports marks. */
function withMarks(check: Check): Rules[string] {
  return async (context) => {
    const { clientA, clientB } = context;
    if (!clientA.marks || !clientB.marks) return;
    const measure = (marks: MarkStore): MarkStore => context.delays.measureCalls(marks, ['read', 'replace']);
    await check(context, measure(clientA.marks), measure(clientB.marks));
  };
}

/** The allowed difference between the clocks of the test and the backend. */
const MAX_CLOCK_SKEW_MS = 60_000;

/** The rules for marks: small texts that a backend stores by key, and replaces with compare-and-set. */
export const markRules: Rules = {
  'reading a new key returns no mark and the current time of the backend': withMarks(async ({ key }, marksA) => {
    const before = await marksA.read(key);
    assert.equal(before.text, undefined);
    assert.ok(
      Math.abs(before.now - Date.now()) < MAX_CLOCK_SKEW_MS,
      `read() returned now = ${String(before.now)}, which is not the current time in ms since the epoch`,
    );
    await sleep(2 * ROUNDING_MS);
    assert.ok((await marksA.read(key)).now > before.now, 'the time that read() returns does not advance');
  }),

  'replaces a mark only if it has the expected text': withMarks(async ({ key }, marksA, marksB) => {
    assert.equal(await marksA.replace(key, 'a', 'b'), false);
    assert.equal((await marksB.read(key)).text, undefined);
    assert.equal(await marksA.replace(key, undefined, 'a'), true);
    assert.equal(await marksB.replace(key, undefined, 'b'), false);
    assert.equal(await marksB.replace(key, 'x', 'b'), false);
    assert.equal((await marksB.read(key)).text, 'a');
    assert.equal(await marksB.replace(key, 'a', 'b'), true);
    assert.equal((await marksA.read(key)).text, 'b');
  }),

  'a retried `replace` returns the same result': withMarks(async ({ key }, marksA, marksB) => {
    for (const [expected, text] of [[undefined, 'a'] as const, ['a', 'b'] as const]) {
      assert.equal(await marksA.replace(key, expected, text), true);
      assert.equal(await marksA.replace(key, expected, text), true);
    }

    assert.equal(await marksB.replace(key, 'b', 'c'), true);
    assert.equal(await marksA.replace(key, 'a', 'b'), false);
  }),

  'exactly one of many concurrent `replace` calls succeeds': withMarks(async ({ key }, marksA, marksB) => {
    let expected: string | undefined;
    for (const round of ['first', 'second']) {
      const texts = Array.from({ length: 16 }, (_, i) => `${round} ${String(i)}`);
      const writes = texts.map((text, i) => (i % 2 === 0 ? marksA : marksB).replace(key, expected, text));
      const winners = (await Promise.all(writes)).flatMap((done, i) => (done ? texts[i] : []));
      assert.equal(winners.length, 1);
      expected = (await marksA.read(key)).text;
      assert.equal(expected, winners[0]);
    }
  }),

  'stores a text of the maximum length unchanged': withMarks(async ({ key }, marksA, marksB) => {
    const ascii = Array.from({ length: 95 }, (_, i) => String.fromCharCode(32 + i)).join('');
    const { maxLength = MAX_MARK_LENGTH } = marksA;
    assert.ok(maxLength >= MAX_MARK_LENGTH, `maxLength must be at least ${String(MAX_MARK_LENGTH)}`);
    const text = ''.padEnd(maxLength, ascii);
    assert.equal(await marksA.replace(key, undefined, text), true);
    assert.equal((await marksB.read(key)).text, text);
    assert.equal(await marksB.replace(key, text.toLowerCase(), 'a'), false);
    assert.equal(await marksB.replace(key, text, 'a'), true);
  }),

  'the lock and the mark of a key are independent': withMarks(async (context, marksA, marksB) => {
    const { key } = context;
    const hold = await context.expectGrant(context.clientA);
    assert.equal(await marksB.replace(key, undefined, 'a'), true);
    await context.expectBusy(context.clientB);
    assert.equal(await hold.release({ used: 1 }), true);
    assert.equal((await marksB.read(key)).text, 'a');
    await (await context.expectGrant(context.clientB)).release({ used: 1 });
    assert.equal(await marksA.replace(key, 'a', 'b'), true);
  }),

  'a mark expires after `keepMs`': withMarks(async (context, marksA, marksB) => {
    const { key, leaseMs } = context;
    assert.equal(await marksA.replace(key, undefined, 'a', leaseMs), true);
    assert.equal(await marksA.replace(`${key}:kept`, undefined, 'a', 60_000), true);
    assert.equal((await marksB.read(key)).text, 'a');
    await sleep(leaseMs + 2 * ROUNDING_MS);
    assert.equal((await marksB.read(key)).text, undefined);
    assert.equal(await marksB.replace(key, 'a', 'b'), false);
    assert.equal(await marksB.replace(key, undefined, 'b'), true);
    assert.equal((await marksA.read(`${key}:kept`)).text, 'a');
    await sleep(leaseMs + 2 * ROUNDING_MS);
    assert.equal((await marksA.read(key)).text, 'b');
  }),

  'keeps separate marks for edge-case keys': withMarks(async (_context, marksA, marksB) => {
    for (const [i, key] of EDGE_CASE_KEYS.entries()) {
      assert.equal(await marksA.replace(key, undefined, String(i)), true);
    }

    for (const [i, key] of EDGE_CASE_KEYS.entries()) assert.equal((await marksB.read(key)).text, String(i));
  }),

  'marks outlive the connection': withMarks(async ({ key, clientA: client }, marksA, marksB) => {
    assert.equal(await marksA.replace(key, undefined, 'a'), true);
    await client.close?.();
    assert.equal((await marksA.read(key)).text, 'a');
    assert.equal((await marksB.read(key)).text, 'a');
  }),
};
