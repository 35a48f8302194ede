import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { HistoryEvent } from './event.js';

/** Reads the events of all processes of a run, sorted by time. */
export async function readHistory(folder: string): Promise<HistoryEvent[]> {
  const names = (await readdir(folder)).filter((name) => name.endsWith('.jsonl'));
  const histories = await Promise.all(
    names.map(async (name) => parseEvents(await readFile(join(folder, name), 'utf8'))),
  );
  return histories.flat().sort((a, b) => a.t - b.t);
}

function parseEvents(text: string): HistoryEvent[] {
  const lines = text.split('\n');
  // The last line is empty, or was truncated when the process was killed.
  return lines.slice(0, -1).map((line) => JSON.parse(line) as HistoryEvent);
}
