import type { State } from './api.js';
import { chainDiagram } from './chains.view.js';
import type { ClaimSearch } from './claim.search.js';
import { claimTable } from './claims.view.js';
import { type Child, h, render } from './dom.js';
import { applyFilter } from './filter.js';
import { jobTable } from './jobs.view.js';
import { lockTable } from './locks.view.js';
import { sortState } from './order.js';
import { badge, emptyState, notice } from './parts.js';
import { isLeader, summaryTiles } from './summary.view.js';

/** Shows one reading of a backend, or nothing while the first reading is pending. */
export function renderState(state: State | undefined, filter: string, claims: ClaimSearch['result']): void {
  render('scope', ...(state ? scopeBadges(state) : []));
  render('gaps', state && gapNotice(state));
  render('summary', ...(state ? summaryTiles(state) : []));
  render('sections', ...(state ? [claimSection(claims, state), ...sections(sortState(state), filter)] : []));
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

function gapNotice({ gaps }: State): Child {
  const items = gaps.map(({ message }) => h('li', {}, message));
  return gaps.length > 0 && notice('warning', 'This view is incomplete', h('ul', {}, ...items));
}

/** Appears only if the filter is the key of a claim, or the search has failed. */
function claimSection(claims: ClaimSearch['result'], { allowRevoke }: State): Child {
  if (typeof claims === 'string') {
    return section('claims', 'Claims', [0, 0], () => [emptyState('The search for a claim failed', claims)]);
  }

  const { length } = claims;
  return length > 0 && section('claims', 'Claims', [length, length], () => [claimTable(claims, allowRevoke)]);
}

function sections(state: State, filter: string): Child[] {
  const { allowRevoke, jobsError } = state;
  const shown = applyFilter(state, filter);
  const cycles = state.chains.filter(({ isCycle }) => isCycle);
  const deadlockedKeys = new Set(cycles.flatMap(({ links }) => links.map(({ key }) => key)));
  const heldKeys = new Set(state.locks.filter(({ holders }) => holders.length > 0).map(({ key }) => key));
  const [leaders, locks] = [shown.locks.filter(isLeader), shown.locks.filter((lock) => !isLeader(lock))];
  const leaderCount = state.locks.filter(isLeader).length;
  return [
    state.chains.length > 0 &&
      section('chains', 'Blocking chains', [shown.chains.length, state.chains.length], () =>
        shown.chains.map((chain) => chainDiagram(chain, deadlockedKeys)),
      ),
    section('locks', 'Locks', [locks.length, state.locks.length - leaderCount], () => [
      locks.length > 0
        ? lockTable(locks, { name: 'locks', allowRevoke, deadlockedKeys })
        : emptyState('No locks to show', 'A lock appears here when it has been held or waited for about two seconds.'),
    ]),
    section('jobs', 'Jobs', [shown.jobs.length, state.jobs.length], () => {
      if (jobsError !== undefined) return [emptyState('The jobs could not be read', jobsError)];
      if (shown.jobs.length > 0) return [jobTable(shown.jobs, heldKeys)];
      return [emptyState('No jobs to show', "Scheduled methods with @Locked and once: 'tick' appear here.")];
    }),
    section('leaders', 'Leaders', [leaders.length, leaderCount], () => [
      leaders.length > 0
        ? lockTable(leaders, { name: 'leaders', allowRevoke, deadlockedKeys })
        : emptyState('No leaders to show', 'The process that runs a @Leader method appears here.'),
    ]),
  ];
}

function section(name: string, title: string, [shown, total]: [number, number], content: () => Child[]): HTMLElement {
  const count = h('span', { class: 'count' }, shown === total ? String(total) : `${shown} of ${total}`);
  return h(
    'section',
    { 'data-id': name, 'aria-labelledby': `${name}-title` },
    h('h2', {}, h('span', { id: `${name}-title` }, title), count),
    ...(shown === 0 && total > 0
      ? [emptyState('No matches', 'Nothing in this section matches the filter.')]
      : content()),
  );
}
