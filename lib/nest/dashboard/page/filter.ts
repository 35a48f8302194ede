/*
 * The filter searches the finished rows, so that it finds every word that the page shows. It only hides rows, because
 * building them again would take too long for a keystroke.
 */

import { decodeKey, parseFilter, type RowText } from './filter.query.js';
import { escapeInvisible } from './format.js';
import { emptyState } from './parts.js';

/** Bringing a thousand hidden rows back at once would also take too long. */
const ROWS_PER_STEP = 150;
/** Long enough for the browser to show a step. */
const STEP_DELAY_MS = 50;

interface Section {
  readonly element: HTMLElement;
  readonly rows: readonly { readonly row: HTMLElement; readonly text: RowText }[];
  readonly noMatches: HTMLElement;
}

export class RowFilter {
  #sections: readonly Section[] = [];
  #timer: ReturnType<typeof setTimeout> | undefined;

  /** Reads the rows and chains of the page. Call it after they have changed. */
  readRows(): void {
    this.#sections = [...document.querySelectorAll<HTMLElement>('section[data-total]')].map((element) => ({
      element,
      rows: [...element.querySelectorAll<HTMLElement>('tbody, .chain')].map((row) => ({ row, text: readRow(row) })),
      noMatches: emptyState('No matches', 'Nothing in this section matches the filter.'),
    }));
  }

  /** @param limit how many hidden rows of a section come back at once. The others follow in further steps */
  apply(filter: string, limit = ROWS_PER_STEP): void {
    clearTimeout(this.#timer);
    const matches = parseFilter(filter);
    const remaining = this.#sections.map((section) => filterSection(section, matches, limit));
    if (remaining.includes(true)) this.#timer = setTimeout(() => this.apply(filter), STEP_DELAY_MS);
  }
}

/** @returns whether matching rows are still hidden */
function filterSection(
  { element, rows, noMatches }: Section,
  matches: (text: RowText) => boolean,
  limit: number,
): boolean {
  const matching: HTMLElement[] = [];

  for (const { row, text } of rows) {
    if (matches(text)) matching.push(row);
    else row.toggleAttribute('hidden', true);
  }

  const returning = matching.filter(({ hidden }) => hidden);
  for (const row of returning.slice(0, limit)) row.hidden = false;

  const total = Number(element.dataset['total']);
  const count = matching.length === total ? String(total) : `${matching.length} of ${total}`;
  element.querySelector('.count')?.replaceChildren(count);

  const isEmptied = matching.length === 0 && total > 0;
  element.querySelector('table')?.toggleAttribute('hidden', isEmptied);
  if (isEmptied) element.append(noMatches);
  else noMatches.remove();

  return returning.length > limit;
}

function readRow(row: HTMLElement): RowText {
  const keys = [...row.querySelectorAll('.key')].flatMap(({ textContent: key }) => [key, decodeKey(key)]);
  return { keys: keys.join('\n').toLowerCase(), other: getText(row).toLowerCase() };
}

/** Includes `data-keywords`, which the row has no room to show. Leaves out the buttons, which every row has. */
function getText(node: Node): string {
  if (!(node instanceof HTMLElement)) return node.nodeValue ?? '';
  if (node instanceof HTMLButtonElement) return '';

  let text = escapeInvisible(node.getAttribute('data-keywords') ?? '');
  for (let child = node.firstChild; child; child = child.nextSibling) text += ` ${getText(child)}`;
  return text;
}
