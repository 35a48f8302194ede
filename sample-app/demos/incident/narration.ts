import { log } from '../harness/log.js';

const INDENT = '   ';
const ACTOR_WIDTH = 11;
const MAX_LINE_LENGTH = 110;

export function printStep(title: string): void {
  log(`\n${title}`);
}

/** Prints what an instance or the operator did. Long texts are wrapped to the width of the terminal. */
export function printEvent(actor: string, text: string): void {
  const columns = process.stderr.isTTY ? Math.min(process.stderr.columns, MAX_LINE_LENGTH) : MAX_LINE_LENGTH;
  const width = Math.max(20, columns - INDENT.length - ACTOR_WIDTH);
  const lines = text.match(new RegExp(`\\S.{0,${width - 1}}(?=\\s|$)|\\S+`, 'g')) ?? [];
  log(lines.map((line, index) => `${INDENT}${(index === 0 ? actor : '').padEnd(ACTOR_WIDTH)}${line}`).join('\n'));
}

export function printTable(table: string): void {
  log(table.replaceAll(/^/gm, INDENT));
}
