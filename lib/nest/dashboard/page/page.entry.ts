/* The entry point of the page. The backend and the filter are in the URL's fragment, which no server logs. */

import { ActionDialog } from './action.dialog.js';
import type { State } from './api.js';
import { ClaimSearch } from './claim.search.js';
import { getElement } from './dom.js';
import { RowFilter } from './filter.js';
import { unquote } from './filter.query.js';
import { pauseAction, resumeAction } from './job.actions.js';
import { getGrantId } from './locks.view.js';
import { Poller } from './poller.js';
import { revokeClaimAction, revokeLeaseAction } from './revoke.actions.js';
import { focusRow, renderBackends, renderClaims, renderState } from './state.view.js';
import { renderStatus } from './status.view.js';
import { setUpTheme } from './theme.js';

const filter = getElement('filter', HTMLInputElement);
const rowFilter = new RowFilter();
const claimSearch = new ClaimSearch(renderPage);
const poller = new Poller(renderPage, () => void claimSearch.refresh());
const dialog = new ActionDialog(() => void poller.refresh());
/** Kept while another backend is loading or failing, so that the user can switch back. */
let backends: readonly string[] = ['default'];
/** The state whose rows are on the page. They are built only once, because there can be thousands. */
let shownState: State | undefined;

function renderPage(): void {
  const state = poller.reading?.state;
  backends = state?.backends ?? backends;
  renderBackends([...new Set([...backends, poller.backend])], poller.backend);
  renderStatus(poller);
  renderClaims(state, claimSearch.result);

  if (state !== shownState) {
    shownState = state;
    renderState(state);
    rowFilter.readRows();
  }

  rowFilter.apply(filter.value);
}

function selectBackend(backend: string): void {
  claimSearch.select(backend, unquote(filter.value));
  poller.select(backend);
}

function readFragment(): void {
  const parameters = new URLSearchParams(location.hash.slice(1));
  filter.value = parameters.get('filter') ?? '';
  selectBackend(parameters.get('backend') ?? 'default');
}

function writeFragment(): void {
  const parameters = new URLSearchParams();
  if (poller.backend !== 'default') parameters.set('backend', poller.backend);
  if (filter.value !== '') parameters.set('filter', filter.value);
  history.replaceState(null, '', `#${parameters.toString()}`);
}

function onFilterChange(): void {
  claimSearch.select(poller.backend, unquote(filter.value));
  renderPage();
  writeFragment();
}

/** Listens on the container, because a refresh can replace its buttons. */
function onButtonClick(containerId: string, handle: (data: DOMStringMap) => void): void {
  getElement(containerId, HTMLElement).addEventListener('click', ({ target }) => {
    if (target instanceof HTMLButtonElement) handle(target.dataset);
  });
}

onButtonClick('backends', ({ id = 'default' }) => {
  selectBackend(id);
  writeFragment();
});
onButtonClick('summary', ({ section = '', key = '' }) => {
  // The tiles ignore the filter, which could hide their rows.
  filter.value = '';
  onFilterChange();
  rowFilter.apply('', Infinity);
  focusRow(section, key);
});
onButtonClick('sections', ({ id, revoke: lockKey, claim: claimKey, job: jobKey }) => {
  const state = poller.reading?.state;
  if (!state) return;

  const claims = typeof claimSearch.result === 'string' ? [] : claimSearch.result;
  const claim = claims.find(({ key }) => key === claimKey);
  if (claim) dialog.open(revokeClaimAction(state, claim));

  const lock = state.locks.find(({ key }) => key === lockKey);
  const holder = lock?.holders.find((candidate) => getGrantId(candidate) === id);
  if (lock && holder) dialog.open(revokeLeaseAction(state, lock.key, holder));

  const job = state.jobs.find(({ key }) => key === jobKey);
  if (job) dialog.open(job.paused ? resumeAction(state, job, job.paused) : pauseAction(state, job));
});
onButtonClick('freeze', () => poller.toggleFreeze());
filter.addEventListener('input', () => {
  poller.postpone();
  onFilterChange();
});
addEventListener('keydown', (event) => {
  if (event.key !== '/' || event.ctrlKey || event.metaKey || event.target instanceof HTMLInputElement) return;
  event.preventDefault();
  filter.focus();
});
addEventListener('hashchange', readFragment);
setUpTheme(getElement('theme', HTMLElement));
readFragment();
