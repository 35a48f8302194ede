/* The filter searches the finished rows, so that it finds every word that the page shows. */

import { escapeInvisible } from './format.js';

/**
 * Removes the rows and chains that do not contain every word of the filter. Ignores case.
 *
 * @returns the number of those that remain
 */
export function applyFilter(content: ParentNode, filter: string): number {
  const entries = [...content.querySelectorAll('tbody, .chain')];
  if (filter === '') return entries.length;

  const words = escapeInvisible(filter).toLowerCase().split(' ');
  const others = entries.filter((entry) => {
    const text = getText(entry).toLowerCase();
    return !words.every((word) => text.includes(word));
  });

  for (const entry of others) entry.remove();
  return entries.length - others.length;
}

/** Includes `data-keywords`, which the row has no room to show. Leaves out the buttons, which every row has. */
function getText(node: Node): string {
  if (!(node instanceof HTMLElement)) return node.nodeValue ?? '';
  if (node instanceof HTMLButtonElement) return '';
  return [escapeInvisible(node.dataset['keywords'] ?? ''), ...[...node.childNodes].map(getText)].join(' ');
}
