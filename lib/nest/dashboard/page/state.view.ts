import type { State } from './api.js';
import { chainDiagram } from './chains.view.js';
import type { ClaimSearch } from './claim.search.js';
import { claimTable } from './claims.view.js';
import { type Child, h, render } from './dom.js';
import { applyFilter } from './filter.js';
import { getProblem } from './job.state.js';
import { jobTable } from './jobs.view.js';
import { isLeader, lockTable } from './locks.view.js';
import { findDeadlockedKeys, sortState } from './order.js';
import { badge, emptyState, notice } from './parts.js';
import { isPartial } from './status.view.js';
import { summaryTiles } from './summary.view.js';

/** Shows one reading of a backend, or nothing while the first reading is pending. */
export function renderState(reading: State | undefined, filter: string, claims: ClaimSearch['result']): void {
  const state = reading && sortState(reading);
  render('scope', ...(state ? scopeBadges(state) : []));
  render('gaps', state && gapNotice(state));
  render('summary', ...(state ? summaryTiles(state) : []));
  render('sections', ...(state ? [claimSection(claims, state), ...sections(state, filter)] : []));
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
    return section('claims', 'Claims', [0, 0], emptyState('The search for a claim failed', claims));
  }

  const { length } = claims;
  return length > 0 && section('claims', 'Claims', [length, length], claimTable(claims, allowRevoke));
}

function sections(state: State, filter: string): Child[] {
  const shown = applyFilter(state, filter);
  const others = [
    { element: jobSection(shown, state), hasProblem: state.jobs.some((job) => getProblem(job) !== undefined) },
    { element: leaderSection(shown, state), hasProblem: hasLeaderProblem(state) },
  ];
  // The locks can fill many screens, so no problem may be below them.
  return [
    chainSection(shown, state),
    ...others.filter(({ hasProblem }) => hasProblem).map(({ element }) => element),
    lockSection(shown, state),
    ...others.filter(({ hasProblem }) => !hasProblem).map(({ element }) => element),
  ];
}

function hasLeaderProblem({ locks, formerLeaders }: State): boolean {
  const isSilent = locks.filter(isLeader).some(({ holders }) => holders.some((holder) => holder.isSilent));
  return isSilent || formerLeaders.some(({ isHeld }) => isHeld === false);
}

function chainSection({ chains }: State, all: State): Child {
  if (all.chains.length === 0) return undefined;
  const deadlockedKeys = findDeadlockedKeys(all);
  const diagrams = chains.map((chain) => chainDiagram(chain, deadlockedKeys));
  return section('chains', 'Blocking chains', [chains.length, all.chains.length], ...diagrams);
}

function lockSection(shown: State, all: State): HTMLElement {
  const locks = shown.locks.filter((lock) => !isLeader(lock));
  const total = all.locks.filter((lock) => !isLeader(lock)).length + all.unlistedKeys;
  if (total === 0 && isPartial(all)) return unknownSection('locks', 'Locks', 'Other processes cannot be seen.');

  const content =
    total > 0
      ? lockTable(locks, { name: 'locks', allowRevoke: all.allowRevoke, deadlockedKeys: findDeadlockedKeys(all) })
      : emptyState('No locks to show', 'A lock appears here when it has been held or waited for about two seconds.');
  return section('locks', isPartial(all) ? 'Locks of this process' : 'Locks', [locks.length, total], content);
}

function jobSection({ jobs }: State, all: State): HTMLElement {
  if (all.jobsError !== undefined) return unknownSection('jobs', 'Jobs', all.jobsError);

  const content =
    all.jobs.length > 0
      ? jobTable(jobs, all.allowRevoke)
      : emptyState('No jobs to show', "Scheduled methods with @Locked and once: 'tick' appear here.");
  return section('jobs', 'Jobs', [jobs.length, all.jobs.length], content);
}

function leaderSection({ locks, formerLeaders }: State, all: State): HTMLElement {
  const leaders = locks.filter(isLeader);
  const total = all.locks.filter(isLeader).length + all.formerLeaders.length;
  if (total === 0 && isPartial(all)) return unknownSection('leaders', 'Leaders', 'Other processes cannot be seen.');

  const options = { allowRevoke: all.allowRevoke, deadlockedKeys: findDeadlockedKeys(all), formerLeaders };
  const content =
    total > 0
      ? lockTable(leaders, { name: 'leaders', ...options })
      : emptyState('No leaders to show', 'The process that runs a @Leader method appears here.');
  return section('leaders', 'Leaders', [leaders.length + formerLeaders.length, total], content);
}

function section(name: string, title: string, [shown, total]: [number, number], ...content: Child[]): HTMLElement {
  const count = shown === total ? String(total) : `${shown} of ${total}`;
  if (shown > 0 || total === 0) return card(name, title, count, ...content);
  return card(name, title, count, emptyState('No matches', 'Nothing in this section matches the filter.'));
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
