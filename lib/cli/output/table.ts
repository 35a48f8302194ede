import { type Output, styled, type Text, toPlainText } from './output.js';
import { getTextWidth, wrapText } from './text-width.js';

const GAP = '  ';

type Field = readonly [name: Text, value: Text];

/**
 * Prints aligned columns, and leaves out the empty ones. Nothing is ever truncated: if the table is wider than the
 * terminal, each row becomes a block with one line per column.
 */
export function printTable(output: Output, titles: readonly string[], rows: readonly (readonly Text[])[]): void {
  const columns = titles
    .map((title, index) => ({ title, index, width: getMaxWidth(rows.map((row) => row[index] ?? '')) }))
    .filter(({ width }) => width > 0)
    .map((column) => ({ ...column, width: Math.max(column.width, column.title.length) }));

  if (columns.reduce((sum, { width }) => sum + GAP.length + width, -GAP.length) > output.width) {
    printBlocks(output, titles, rows);
    return;
  }

  for (const row of [titles.map((title) => styled('bold', title.toUpperCase())), ...rows]) {
    const parts = columns.flatMap(({ index, width }) => [row[index] ?? '', getPadding(row[index] ?? '', width)]);
    output.line(...parts.slice(0, parts.findLastIndex((part) => toPlainText(part).trim() !== '') + 1));
  }
}

/** Prints indented pairs of a name and a value. Long values wrap, and fields without a value are left out. */
export function printFields(output: Output, fields: readonly Field[]): void {
  const width = getMaxWidth(fields.map(([name]) => name));

  for (const [name, value] of fields.filter((field) => toPlainText(field[1]) !== '')) {
    wrapText(toPlainText(value), output.proseWidth - width - 2 * GAP.length).forEach((line, index) => {
      const label = index === 0 ? name : '';
      output.line(GAP, label, getPadding(label, width), typeof value === 'string' ? line : styled(value.style, line));
    });
  }
}

function printBlocks(output: Output, titles: readonly string[], rows: readonly (readonly Text[])[]): void {
  rows.forEach(([first = '', ...rest], index) => {
    if (index > 0) output.line();
    output.line(styled('bold', toPlainText(first)));
    printFields(
      output,
      rest.map((value, column) => [styled('dim', titles[column + 1] ?? ''), value]),
    );
  });
}

function getMaxWidth(texts: readonly Text[]): number {
  return texts.reduce((max, text) => Math.max(max, getTextWidth(toPlainText(text))), 0);
}

function getPadding(text: Text, width: number): string {
  return ' '.repeat(width - getTextWidth(toPlainText(text))) + GAP;
}
