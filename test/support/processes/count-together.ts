import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from '@jest/globals';
import { runNode } from './run-node.js';

/** A process that counts. */
export const COUNTER = 'test/support/processes/counter.child.mjs';

/** A process that reads the counter, together with others of its kind. */
export const READER = 'test/support/processes/reader.child.mjs';

/** Grants that each process had while all of them were asking. */
export type Shares = readonly number[];

/**
 * Has several processes add to one counter that nothing but a lock guards, for so many seconds.
 *
 * @param url of the store; several: for one process after another, which come to the same store by different ways
 * @param children script of each process: {@link COUNTER}, or a copy of it beside another version of the package
 * @param leastRate grants per second and process, below which these locks are too slow
 * @throws where an update was lost, a process failed, or a token was not above the one before
 */
export async function countTogether(
  url: string | readonly string[],
  children: readonly string[],
  seconds: number,
  leastRate = 2.5,
): Promise<Shares> {
  return (await countAndRead(url, children, [], seconds, leastRate)).shares;
}

/** What a {@link READER} has seen: how often it read the counter, and how often somebody wrote meanwhile. */
export interface Seen {
  readonly reads: number;
  readonly torn: number;
}

/** As {@link countTogether}, with processes that only read. */
export async function countAndRead(
  url: string | readonly string[],
  children: readonly string[],
  readers: readonly string[],
  seconds: number,
  leastRate = 2.5,
): Promise<{ readonly shares: Shares; readonly turns: Shares; readonly seen: readonly Seen[] }> {
  const folder = await mkdtemp(join(tmpdir(), 'nestjs-locked-counter-'));
  try {
    const counter = join(folder, 'counter');
    await writeFile(counter, '0');
    const urls = [url].flat();
    const all = [...children, ...readers];
    const args = [counter, String(seconds), String(all.length)];
    const ended = await Promise.all(all.map((child, i) => runNode([child, urls[i % urls.length] ?? '', ...args])));
    expect(ended.map(({ code, output }) => (code === 0 ? '' : output))).toEqual(ended.map(() => ''));

    const outputs = ended.map(({ output }) => JSON.parse(output) as unknown);
    const grants = outputs.slice(0, children.length) as [count: number, token: string][][];
    const inOrder = grants.flat().toSorted(([one], [other]) => one - other);
    expect(inOrder.map(([count]) => count)).toEqual(inOrder.map((_, i) => i));
    expect(Number(await readFile(counter, 'utf8'))).toBe(inOrder.length);
    const tokens = inOrder.map(([, token]) => BigInt(token));
    expect(tokens.findIndex((token, i) => i > 0 && token <= tokens[i - 1]!)).toBe(-1);
    expect(inOrder.length).toBeGreaterThan(leastRate * children.length * seconds);
    const counts = grants.map((own) => own.map(([count]) => count));
    return { shares: sharesOf(counts), turns: turnsOf(counts), seen: outputs.slice(children.length) as Seen[] };
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}

/** Processes do not start and end at the same moment. */
function sharesOf(counts: readonly (readonly number[])[]): Shares {
  const from = Math.max(...counts.map(([first = 0]) => first));
  const until = Math.min(...counts.map((own) => own.at(-1) ?? 0));
  return counts.map((own) => own.filter((count) => count >= from && count <= until).length);
}

/** How often each process had the key after another one, however often it counted then. */
function turnsOf(counts: readonly (readonly number[])[]): Shares {
  return counts.map((own) => own.filter((count, i) => own[i - 1] !== count - 1).length);
}

/** Round robin is not promised; that nobody is starved is. */
export function expectTurnsForAll(shares: Shares): void {
  const equalShare = shares.reduce((sum, share) => sum + share) / shares.length;
  for (const share of shares) expect(share).toBeGreaterThan(equalShare / 16);
}
