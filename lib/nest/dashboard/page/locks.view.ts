/* The tables of locks and of leaders. A key has one row for each holder. */

import type { FormerLeader, Holder, Lock } from './api.js';
import { type Child, h } from './dom.js';
import { escapeInvisible, formatCount, formatDuration, formatTime } from './format.js';
import {
  badge,
  badges,
  caller,
  cell,
  deadlockBadge,
  getKeywords,
  keyText,
  moreWaitsNote,
  note,
  revocationBadge,
  rowGroup,
  table,
} from './parts.js';

const WORDING = {
  locks: { holder: 'Holder', age: 'Held for', waiters: 'Waiters' },
  // Candidates send no heartbeats, so the leaders have no column for waiters.
  leaders: { holder: 'Leader', age: 'Leading for', waiters: undefined },
};

const ROLES = { leader: undefined, job: 'Job', once: 'Run once', cache: 'Cache load' };

export interface TableOptions {
  readonly name: keyof typeof WORDING;
  readonly allowRevoke: boolean;
  readonly deadlockedKeys: ReadonlySet<string | undefined>;
  readonly longHolds: ReadonlySet<Holder>;
  readonly formerLeaders?: readonly FormerLeader[];
}

export function isLeader({ holders }: Lock): boolean {
  return holders.some(({ role }) => role === 'leader');
}

/** Unlike the ID of a read lock, this stays the same when its readers change. */
export function getGrantId({ id }: Holder): string {
  return id.replace(/\..*/, '');
}

export function lockTable(locks: readonly Lock[], options: TableOptions): HTMLElement {
  const { holder, age, waiters } = WORDING[options.name];
  const headings = [
    'Key',
    holder,
    age,
    'Token',
    ...(waiters ? [waiters] : []),
    ...(options.allowRevoke ? ['Action'] : []),
  ];
  const former = (options.formerLeaders ?? []).map((leader) => formerLeaderRow(leader, options));
  return table(options.name, headings, [...former, ...locks.map((lock) => lockRows(lock, options))]);
}

function formerLeaderRow({ key, holder, isHeld }: FormerLeader, { allowRevoke }: TableOptions): HTMLElement {
  const { method, label, instance, lastHeartbeat } = holder;
  const lastSeen = note('Last seen on ', h('bdi', {}, instance), ` at ${formatTime(lastHeartbeat)}`);
  const row = h(
    'tr',
    { 'data-id': 'first', 'data-keywords': getKeywords(holder) },
    h('th', { scope: 'rowgroup' }, keyText(key), note(method ?? label)),
    cell(WORDING.leaders.holder, formerLeaderBadge(isHeld), lastSeen),
    cell(WORDING.leaders.age, note('–')),
    cell('Token', note('–')),
    allowRevoke && cell('Action'),
  );
  return rowGroup(key, row);
}

function formerLeaderBadge(isHeld: boolean | undefined): HTMLElement {
  if (isHeld === undefined) return badge('warning', 'Unknown');
  return isHeld ? badge('neutral', 'Held, not reported yet') : badge('danger', 'No leader');
}

function lockRows(lock: Lock, { name, allowRevoke, deadlockedKeys, longHolds }: TableOptions): HTMLElement {
  const wording = WORDING[name];
  // `undefined` stands for the row that explains missing holders.
  const holders = lock.holders.length === 0 || lock.unknownHolders > 0 ? [...lock.holders, undefined] : lock.holders;
  const keyCell = h(
    'th',
    { scope: 'rowgroup', 'data-keywords': getPlurals(lock) },
    keyText(lock.key),
    keyBadges(lock, deadlockedKeys.has(lock.key)),
  );
  const waitersCell = wording.waiters === undefined ? undefined : cell(wording.waiters, waiterList(lock));
  for (const shared of [keyCell, waitersCell]) shared?.setAttribute('rowspan', String(holders.length));
  // The first row has a fixed ID, so that the key and the waiters keep their elements when the holder changes.
  const rows = holders.map((holder, index) =>
    h(
      'tr',
      { 'data-id': index === 0 ? 'first' : holder ? getGrantId(holder) : 'unknown' },
      index === 0 && keyCell,
      cell(wording.holder, ...(holder ? holderDetails(holder) : missingHolder(lock))),
      cell(wording.age, ...(holder ? age(holder, longHolds.has(holder)) : [note('–')])),
      cell('Token', holder ? h('code', { class: 'token' }, holder.token) : note('–')),
      index === 0 && waitersCell,
      allowRevoke && cell('Action', holder && !holder.revocation && revokeButton(lock.key, holder)),
    ),
  );
  return rowGroup(lock.key, ...rows);
}

/** Lets the filter `waiters` also find a row that says "1 waiter". */
function getPlurals({ waiting, unknownHolders, holders }: Lock): string {
  const plurals = [
    waiting === 1 && 'waiters',
    unknownHolders === 1 && 'unknown holders',
    holders[0]?.permits === 1 && 'permits',
  ];
  return plurals.filter(Boolean).join(' ');
}

function keyBadges({ holders, unknownHolders }: Lock, isDeadlocked: boolean): Child {
  const { mode, permits, role } = holders[0] ?? {};
  const roleName = role && ROLES[role];
  return badges(
    isDeadlocked && deadlockBadge(),
    permits === undefined
      ? mode === 'shared' && badge('info', 'Shared')
      : badge('info', `${holders.length + unknownHolders} of ${formatCount(permits, 'permit')}`),
    roleName && badge('neutral', roleName),
  );
}

function holderDetails(holder: Holder): Child[] {
  const { callers, isSilent, heartbeatAgeMs, revocation, waitsFor } = holder;
  return [
    caller(holder),
    badges(
      callers > 1 && badge('neutral', `One of ${formatCount(callers, 'call')}`),
      isSilent && badge('warning', `Last seen ${formatDuration(heartbeatAgeMs)} ago`),
      revocationBadge(holder),
    ),
    revocation && note('Reason: ', h('bdi', {}, revocation.reason)),
    ...waitsFor.map((key) => note('waits for ', keyText(key))),
    moreWaitsNote(waitsFor),
  ];
}

function missingHolder({ state, unknownHolders, expiresInMs }: Lock): Child[] {
  if (state === 'free') return [badge('good', 'Free'), note('A waiter is about to acquire the key.')];
  if (state === 'unknown') return [badge('warning', 'Unknown'), note('The backend could not be asked.')];
  const expiry = expiresInMs === undefined ? '' : ` Expires in ${formatDuration(expiresInMs)} unless it is renewed.`;
  return [
    badge('warning', formatCount(unknownHolders, 'unknown holder')),
    note(`No heartbeat names the holder.${expiry}`),
  ];
}

function age(holder: Holder, isLong: boolean): Child[] {
  const figure = h('div', { class: 'figure' }, formatDuration(holder.ageMs));
  return [figure, note(`since ${formatTime(holder.since)}`), badges(isLong && badge('warning', 'Long hold'))];
}

function waiterList({ waiters, waiting, longestWaitMs }: Lock): HTMLElement {
  if (waiting === 0) return note('None');
  const items = waiters.map((waiter) =>
    h(
      'li',
      {
        'data-id': `${waiter.host} ${waiter.pid} ${waiter.instance} ${waiter.mode} ${waiter.method ?? waiter.label ?? ''}`,
      },
      caller(waiter),
      note(`${formatCount(waiter.count, `${waiter.mode} call`)}, longest ${formatDuration(waiter.longestWaitMs)}`),
    ),
  );
  const summary = h(
    'summary',
    {},
    h('span', { class: 'figure' }, formatCount(waiting, 'waiter')),
    h('span', { class: 'note' }, `longest ${formatDuration(longestWaitMs)}`),
  );
  return h('details', {}, summary, h('ul', {}, ...items));
}

function revokeButton(key: string, holder: Holder): HTMLElement {
  const label = escapeInvisible(`Revoke ${key} from ${holder.instance}`);
  return h(
    'button',
    { type: 'button', class: 'action', 'aria-label': label, 'data-id': getGrantId(holder), 'data-revoke': key },
    'Revoke',
  );
}
