import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { HistoryEvent } from './event.js';

/** All that the processes of a run have written down, in the order in which it happened. */
export async function readHistory(folder: string): Promise<HistoryEvent[]> {
  const names = (await readdir(folder)).filter((name) => name.endsWith('.jsonl'));
  const histories = await Promise.all(names.map(async (name) => linesOf(await readFile(join(folder, name), 'utf8'))));
  return histories.flat().sort((a, b) => a.t - b.t);
}

function linesOf(text: string): HistoryEvent[] {
  const lines = text.split('\n');
  // The last one is empty, or was cut off when the process was killed.
  return lines.slice(0, -1).map((line) => JSON.parse(line) as HistoryEvent);
}
