// Generates the tables of the manual's page about warnings. With --check, it only fails if they are out of date.

import { readFileSync, writeFileSync } from 'node:fs';
import { main, ScriptError } from './support/script.ts';
import { DESCRIPTIONS } from './warnings/descriptions.ts';

const CATALOGUE = new URL('../lib/core/warnings/warning-catalogue.ts', import.meta.url);
const PAGE = new URL('../docs/reference/warnings.md', import.meta.url);
const MARKS: Record<string, string> = { notice: '', unsafe: ' **unsafe**', error: ' **unsafe, strict**' };

const read = (url: URL) => readFileSync(url, 'utf8').replaceAll('\r\n', '\n');

/** Pads the cells as the formatter does. */
function formatTable(header: string[], rows: string[][]): string {
  const widths = header.map((_, column) => Math.max(...[header, ...rows].map((row) => row[column]?.length ?? 0)));
  return [header, widths.map((width) => '-'.repeat(width)), ...rows]
    .map((row) => `| ${row.map((cell, column) => cell.padEnd(widths[column] ?? 0)).join(' | ')} |\n`)
    .join('');
}

function generate(page: string): string {
  const levels = new Map(
    [...read(CATALOGUE).matchAll(/^ {2}'(.+)': '(\w+)',$/gm)].map(([, id = '', level = '']) => [id, level]),
  );
  const unmatched = [...levels.keys(), ...Object.keys(DESCRIPTIONS)].find((id) => !levels.has(id) || !DESCRIPTIONS[id]);
  if (unmatched) throw new ScriptError(`${unmatched} must be in both warning-catalogue.ts and descriptions.ts.`);
  return page.replaceAll(/^(### NESTJS_LOCKED_(\w+)\n[^|]*)(?:\|.*\n)+/gm, (_, introduction: string, topic: string) => {
    const rows = [...levels]
      .filter(([id]) => id.startsWith(`${topic.toLowerCase()}-`))
      .map(([id, level]) => [`\`${id}\`${MARKS[level]}`].concat(DESCRIPTIONS[id] ?? []));
    return introduction + formatTable(['ID', 'Message', 'Cause and fix'], rows);
  });
}

await main(() => {
  const page = read(PAGE);
  if (!process.argv.includes('--check')) writeFileSync(PAGE, generate(page));
  else if (page !== generate(page)) throw new ScriptError('warnings.md is out of date. Run: node scripts/warnings.ts');
});
