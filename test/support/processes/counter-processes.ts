import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from '@jest/globals';
import { withChildSeed } from '../rounds.js';
import { runNode } from './run-node.js';

/** The script of a process that increments the counter. */
export const COUNTER_SCRIPT = 'test/support/processes/counter.child.mjs';

/** The script of a process that reads the counter under a shared lock. */
export const READER_SCRIPT = 'test/support/processes/reader.child.mjs';

/** The number of grants per process, during the period in which all processes were contending. */
export type GrantCounts = readonly number[];

/**
 * Runs several processes that increment one counter for `seconds`. Only a lock protects the counter.
 *
 * @param url the backend's URL. Several URLs of the same backend are assigned to the processes in rotation.
 * @param children the script of each process, such as {@link COUNTER_SCRIPT}
 * @param minRate the grants per second and process below which the test fails as too slow
 * @throws if an update was lost, a process failed, or a token was not greater than the previous one
 */
export async function runCounterProcesses(
  url: string | readonly string[],
  children: readonly string[],
  seconds: number,
  minRate = 2.5,
): Promise<GrantCounts> {
  return (await runCountersAndReaders(url, children, [], seconds, minRate)).shares;
}

/** The result of a {@link READER_SCRIPT}: the number of reads, and how many of them overlapped with a write. */
export interface ReaderStats {
  readonly reads: number;
  readonly torn: number;
}

/** Like {@link runCounterProcesses}, with additional processes that only read. */
export async function runCountersAndReaders(
  url: string | readonly string[],
  children: readonly string[],
  readers: readonly string[],
  seconds: number,
  minRate = 2.5,
): Promise<{ readonly shares: GrantCounts; readonly seen: readonly ReaderStats[] }> {
  const folder = await mkdtemp(join(tmpdir(), 'nestjs-locked-counter-'));
  try {
    const counter = join(folder, 'counter');
    await writeFile(counter, '0');
    const urls = [url].flat();
    const scripts = [...children, ...readers];
    const args = [counter, String(seconds), String(scripts.length)];
    const results = await Promise.all(
      scripts.map((child, i) => runNode([child, urls[i % urls.length] ?? '', ...args], { env: withChildSeed(i) })),
    );
    expect(results.map(({ code, output }) => (code === 0 ? '' : output))).toEqual(results.map(() => ''));

    const outputs = results.map(({ output }) => JSON.parse(output) as unknown);
    const grants = outputs.slice(0, children.length) as [count: number, token: string][][];
    const inOrder = grants.flat().toSorted(([a], [b]) => a - b);
    expect(inOrder.map(([count]) => count)).toEqual(inOrder.map((_, i) => i));
    expect(Number(await readFile(counter, 'utf8'))).toBe(inOrder.length);
    const tokens = inOrder.map(([, token]) => BigInt(token));
    expect(tokens.findIndex((token, i) => i > 0 && token <= tokens[i - 1]!)).toBe(-1);
    expect(inOrder.length).toBeGreaterThan(minRate * children.length * seconds);
    const counts = grants.map((perProcess) => perProcess.map(([count]) => count));
    return {
      shares: countShares(counts),
      seen: outputs.slice(children.length) as ReaderStats[],
    };
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}

/**
 * Counts only the grants in the period when all processes were running, because they start and end at different times.
 */
function countShares(counts: readonly (readonly number[])[]): GrantCounts {
  const from = Math.max(...counts.map(([first = 0]) => first));
  const until = Math.min(...counts.map((perProcess) => perProcess.at(-1) ?? 0));
  return counts.map((perProcess) => perProcess.filter((count) => count >= from && count <= until).length);
}

/** Asserts that no process was starved. The library does not promise round-robin order. */
export function expectNoStarvation(shares: GrantCounts): void {
  const equalShare = shares.reduce((sum, share) => sum + share) / shares.length;
  for (const share of shares) expect(share).toBeGreaterThan(equalShare / 16);
}
