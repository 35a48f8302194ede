import type { Chain } from './api.js';
import { h } from './dom.js';
import { formatCount } from './format.js';
import { badge, caller, keyText, note } from './parts.js';

/** Draws a chain from left to right: the holder of each key waits for the next key. */
export function chainDiagram({ links, isCycle }: Chain, deadlockedKeys: ReadonlySet<string | undefined>): HTMLElement {
  const lastKey = links.at(-1)?.key;
  const endsInDeadlock = lastKey !== undefined && deadlockedKeys.has(lastKey);
  const items = links.map((link, index) => {
    const isLast = !isCycle && index === links.length - 1;
    return linkBox(
      link,
      isLast && (endsInDeadlock ? badge('danger', 'Deadlock') : badge('warning', 'Last known blocker')),
    );
  });

  if (isCycle) {
    items.push(h('li', {}, h('div', { class: 'link repeat' }, linkKey(links[0]?.key), note('the first key'))));
  }

  const explanation = isCycle
    ? 'No holder can continue until a wait times out or a grant is revoked.'
    : `The last key blocks ${formatCount(links.length - 1, 'other key')}.`;
  return h(
    'div',
    { class: isCycle ? 'chain cycle' : 'chain', 'data-id': links.map(({ key }) => key).join('\n'), tabindex: '-1' },
    h('p', {}, isCycle ? badge('danger', 'Deadlock') : badge('warning', 'Chain'), h('span', {}, explanation)),
    h('ol', {}, ...items),
  );
}

function linkBox({ key, holder }: Chain['links'][number], mark: HTMLElement | false): HTMLElement {
  const details = holder ? caller(holder) : key !== undefined && note('Unknown holder');
  const box = h('div', { class: 'link' }, h('div', { class: 'link-title' }, linkKey(key), mark), details);
  return h('li', {}, box, !mark && h('span', { class: 'arrow' }, 'waits for'));
}

function linkKey(key: string | undefined): HTMLElement {
  return key === undefined ? note('A key in another namespace') : keyText(key);
}
