import {
  describeOtherReaders,
  describePendingRevocation,
  explainCycle,
} from '../../../core/operations/describe-chain.js';
import type { Chain } from './api.js';
import { h } from './dom.js';
import { formatCount } from './format.js';
import { badge, caller, deadlockBadge, keyText, note, revocationBadge } from './parts.js';

/** Draws a chain from left to right: the holder of each key waits for the next key. */
export function chainDiagram({ links, isCycle }: Chain, deadlockedKeys: ReadonlySet<string | undefined>): HTMLElement {
  const lastKey = links.at(-1)?.key;
  const endsInDeadlock = lastKey !== undefined && deadlockedKeys.has(lastKey);
  const items = links.map((link, index) => {
    const isLast = !isCycle && index === links.length - 1;
    return linkBox(link, isLast && (endsInDeadlock ? deadlockBadge() : badge('warning', 'Last known blocker')));
  });

  if (isCycle) {
    items.push(h('li', {}, h('div', { class: 'link repeat' }, linkKey(links[0]?.key), note('the first key'))));
  }

  const explanation = isCycle
    ? explainCycle(links)
    : `The last key blocks ${formatCount(links.length - 1, 'other key')}.`;
  const pending = isCycle && describePendingRevocation(links);
  return h(
    'div',
    { class: isCycle ? 'chain cycle' : 'chain', 'data-id': links.map(({ key }) => key).join('\n'), tabindex: '-1' },
    h('p', {}, isCycle ? deadlockBadge() : badge('warning', 'Chain'), h('span', {}, explanation)),
    pending && h('p', { class: 'caution' }, pending),
    h('ol', {}, ...items),
  );
}

function linkBox({ key, holder }: Chain['links'][number], mark: HTMLElement | false): HTMLElement {
  const details = holder ? caller(holder) : key !== undefined && note('Unknown holder');
  const otherReaders = holder && describeOtherReaders(holder);
  const title = h('div', { class: 'link-title' }, linkKey(key), holder && revocationBadge(holder), mark);
  const box = h('div', { class: 'link' }, title, details, otherReaders && note(otherReaders));
  return h('li', {}, box, !mark && h('span', { class: 'arrow' }, 'waits for'));
}

function linkKey(key: string | undefined): HTMLElement {
  return key === undefined ? note('A key in another namespace') : keyText(key);
}
