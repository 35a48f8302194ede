// Builds the main part of the page from one response of the server: the summary, and a section each for claims,
// blocking chains, locks, jobs and leaders. A "gap" is a reason why the list of locks may be incomplete.

import type { State } from './api.js';
import { chainDiagram } from './chains.view.js';
import type { ClaimSearch } from './claim.search.js';
import { claimTable } from './claims.view.js';
import { type Child, h, render } from './dom.js';
import { getProblem, jobTable } from './jobs.view.js';
import { isLeader, lockTable, type TableOptions } from './locks.view.js';
import { findLongHolds } from './long-holds.js';
import { findDeadlockedKeys, sortState } from './order.js';
import { badge, emptyState, notice } from './parts.js';
import { isPartial } from './status.view.js';
import { deadlockLimit, summaryTiles } from './summary.view.js';

/** Shows one reading of a backend, or nothing while the first reading is pending. */
export function renderState(reading: State | undefined): void {
  const state = reading && sortState(reading);
  render('scope', ...(state ? scopeBadges(state) : []));
  render('gaps', state && gapNotice(state));
  render('summary', ...(state ? summaryTiles(state) : []));
  render('deadlock-limit', state && deadlockLimit(state));
  render('listings', ...(state ? sections(state) : []));
}

export function renderClaims(state: State | undefined, claims: ClaimSearch['result']): void {
  render('claims', state && claimSection(claims, state));
}

/** Scrolls to the row of `key` in a section, or else to its first row, and gives that row the focus. */
export function focusRow(sectionName: string, key: string): void {
  const rows = [...document.querySelectorAll<HTMLElement>(`section[data-id="${sectionName}"] [tabindex]`)];
  const row = rows.find(({ dataset }) => dataset['id'] === key) ?? rows[0];
  row?.focus({ preventScroll: true });
  row?.scrollIntoView({ block: 'center' });
}

export function renderBackends(backends: readonly string[], current: string): void {
  const buttons = backends.map((name) =>
    h('button', { type: 'button', 'data-id': name, 'aria-pressed': String(name === current) }, name),
  );
  render('backends', ...(buttons.length > 1 ? buttons : []));
}

function scopeBadges({ kind, namespace, allowRevoke }: State): Child[] {
  return [
    badge('neutral', `Backend: ${kind}`),
    badge('neutral', namespace === undefined ? 'All namespaces' : `Namespace: ${namespace}`),
    !allowRevoke && badge('neutral', 'Read-only'),
  ];
}

function gapNotice({ gaps, outage }: State): Child {
  // The header explains an outage, and the gaps would only repeat its error.
  if (outage !== undefined) return undefined;
  const items = gaps.map(({ message }) => h('li', {}, message));
  return gaps.length > 0 && notice('warning', 'This view is incomplete', h('ul', {}, ...items));
}

/** Appears only if the filter is the key of a claim, or the search has failed. */
function claimSection(claims: ClaimSearch['result'], { allowRevoke }: State): Child {
  if (typeof claims === 'string') {
    return card('claims', 'Claims', '0', emptyState('The search for a claim failed', claims));
  }

  const { length } = claims;
  return length > 0 && card('claims', 'Claims', String(length), claimTable(claims, allowRevoke));
}

function sections(state: State): Child[] {
  const others = [
    { element: jobSection(state), hasProblem: state.jobs.some((job) => getProblem(job) !== undefined) },
    { element: leaderSection(state), hasProblem: hasLeaderProblem(state) },
  ];
  // The locks can fill many screens, so no problem may be below them.
  return [
    chainSection(state),
    ...others.filter(({ hasProblem }) => hasProblem).map(({ element }) => element),
    lockSection(state),
    ...others.filter(({ hasProblem }) => !hasProblem).map(({ element }) => element),
  ];
}

function hasLeaderProblem({ locks, formerLeaders }: State): boolean {
  const isSilent = locks.filter(isLeader).some(({ holders }) => holders.some((holder) => holder.isSilent));
  return isSilent || formerLeaders.some(({ isHeld }) => isHeld === false);
}

function chainSection(state: State): Child {
  if (state.chains.length === 0) return undefined;
  const deadlockedKeys = findDeadlockedKeys(state);
  const diagrams = state.chains.map((chain) => chainDiagram(chain, deadlockedKeys));
  return section('chains', 'Blocking chains', diagrams.length, ...diagrams);
}

function lockSection(state: State): HTMLElement {
  const locks = state.locks.filter((lock) => !isLeader(lock));
  const total = locks.length + state.unlistedKeys;
  if (total === 0 && isPartial(state)) return unknownSection('locks', 'Locks', 'Other processes cannot be seen.');

  const content =
    total > 0
      ? lockTable(locks, getTableOptions('locks', state))
      : emptyState('No locks to show', 'A lock appears here when it has been held or waited for about two seconds.');
  return section('locks', isPartial(state) ? 'Locks of this process' : 'Locks', total, content);
}

function jobSection({ jobs, jobsError, allowRevoke }: State): HTMLElement {
  if (jobsError !== undefined) return unknownSection('jobs', 'Jobs', jobsError);

  const content =
    jobs.length > 0
      ? jobTable(jobs, allowRevoke)
      : emptyState('No jobs to show', "Scheduled methods with @Locked and once: 'tick' appear here.");
  return section('jobs', 'Jobs', jobs.length, content);
}

function leaderSection(state: State): HTMLElement {
  const { locks, formerLeaders } = state;
  const leaders = locks.filter(isLeader);
  const total = leaders.length + formerLeaders.length;
  if (total === 0 && isPartial(state)) return unknownSection('leaders', 'Leaders', 'Other processes cannot be seen.');

  const content =
    total > 0
      ? lockTable(leaders, { ...getTableOptions('leaders', state), formerLeaders })
      : emptyState('No leaders to show', 'The process that runs a @Leader method appears here.');
  return section('leaders', 'Leaders', total, content);
}

function getTableOptions(name: TableOptions['name'], state: State): TableOptions {
  const { allowRevoke } = state;
  return { name, allowRevoke, deadlockedKeys: findDeadlockedKeys(state), longHolds: findLongHolds(state) };
}

/** A section to which the filter applies. `total` includes the rows that the server has left out. */
function section(name: string, title: string, total: number, ...content: HTMLElement[]): HTMLElement {
  const element = card(name, title, String(total), ...content);
  element.dataset['total'] = String(total);
  return element;
}

function unknownSection(name: string, title: string, reason: string): HTMLElement {
  return card(name, title, '?', emptyState('Unknown', reason));
}

function card(name: string, title: string, count: string, ...content: Child[]): HTMLElement {
  return h(
    'section',
    { 'data-id': name, 'aria-labelledby': `${name}-title` },
    h('h2', {}, h('span', { id: `${name}-title` }, title), h('span', { class: 'count' }, count)),
    ...content,
  );
}
