/* The small elements that several sections use. */

import type { Holder, JobState, Waiter } from './api.js';
import { type Child, h } from './dom.js';

export type Tone = 'neutral' | 'info' | 'good' | 'warning' | 'danger';

/** A heartbeat names at most this many keys that a holder waits for. */
const MAX_AWAITED_KEYS = 8;

export function badge(tone: Tone, text: string): HTMLElement {
  return h('span', { class: `badge ${tone}`, 'data-id': text }, text);
}

export function badges(...children: Child[]): Child {
  return children.some(Boolean) && h('div', { class: 'badges', 'data-id': 'badges' }, ...children);
}

export function deadlockBadge(): HTMLElement {
  return badge('danger', 'Probable deadlock');
}

export function revocationBadge({ revocation }: Holder): Child {
  return revocation && badge('warning', revocation.isConfirmed ? 'Revoked' : 'Revoke requested');
}

export function keyText(key: string): HTMLElement {
  return h('code', { class: 'key' }, key);
}

/** A secondary line of text. */
export function note(...children: Child[]): HTMLElement {
  return h('div', { class: 'note' }, ...children);
}

export function moreWaitsNote(waitsFor: Holder['waitsFor']): Child {
  return waitsFor.length >= MAX_AWAITED_KEYS && note('and possibly more');
}

export function notice(tone: Tone, title: string, ...children: Child[]): HTMLElement {
  return h('div', { class: `notice ${tone}` }, h('strong', {}, title), ...children);
}

/** Names the code that holds or waits for a lock, and its process. */
export function caller(call: Holder | Waiter): HTMLElement {
  return h(
    'div',
    { 'data-id': 'caller', 'data-keywords': getKeywords(call) },
    h('div', { class: 'method' }, call.method ?? call.label ?? 'Unnamed call'),
    note(...processName(call)),
  );
}

/** Returns the details by which the filter finds a call, even where its row does not show them. */
export function getKeywords(call: Holder | Waiter): string {
  return [call.label, call.host, `pid ${call.pid}`, 'token' in call ? call.token : undefined].join(' ');
}

export function processName({ instance, host, pid }: NonNullable<JobState['process']> | Holder | Waiter): Child[] {
  return [h('bdi', {}, instance), ' · ', h('bdi', {}, host), ' · ', h('span', { class: 'nowrap' }, `pid ${pid}`)];
}

/** On a narrow screen, the table has no header row, and each cell shows its `heading` instead. */
export function cell(heading: string, ...children: Child[]): HTMLElement {
  return h('td', { 'data-id': heading, 'data-heading': heading }, h('div', {}, ...children));
}

/** The rows of one key. A tile can move the focus to them. */
export function rowGroup(key: string, ...rows: HTMLElement[]): HTMLElement {
  return h('tbody', { 'data-id': key, tabindex: '-1' }, ...rows);
}

export function table(name: string, headings: readonly string[], bodies: readonly HTMLElement[]): HTMLElement {
  const header = h('tr', {}, ...headings.map((heading) => h('th', { scope: 'col', 'data-heading': heading }, heading)));
  return h('table', { class: name, 'aria-labelledby': `${name}-title` }, h('thead', {}, header), ...bodies);
}

export function emptyState(title: string, explanation: string): HTMLElement {
  return h('div', { class: 'empty' }, h('strong', {}, title), note(explanation));
}
