/* The entry point of the page. The backend and the filter are in the URL's fragment, which no server logs. */

import { ClaimSearch } from './claim.search.js';
import { getElement } from './dom.js';
import { Poller } from './poller.js';
import { RevokeDialog } from './revoke.dialog.js';
import { renderBackends, renderState } from './state.view.js';
import { renderStatus } from './status.view.js';
import { setUpTheme } from './theme.js';

const filter = getElement('filter', HTMLInputElement);
const claimSearch = new ClaimSearch(renderPage);
const poller = new Poller(renderPage, () => void claimSearch.refresh());
const dialog = new RevokeDialog(() => void poller.refresh());
/** Kept while another backend is loading or failing, so that the user can switch back. */
let backends: readonly string[] = ['default'];

function renderPage(): void {
  const state = poller.reading?.state;
  backends = state?.backends ?? backends;
  renderBackends([...new Set([...backends, poller.backend])], poller.backend);
  renderStatus(poller);
  renderState(state, filter.value, claimSearch.result);
}

function selectBackend(backend: string): void {
  claimSearch.select(backend, filter.value);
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
onButtonClick('sections', ({ id, revoke: key, claim: claimKey }) => {
  const claims = typeof claimSearch.result === 'string' ? [] : claimSearch.result;
  const claim = claims.find((candidate) => candidate.key === claimKey);
  if (claim) dialog.openClaim(poller.backend, claim);
  const lock = poller.reading?.state.locks.find((candidate) => candidate.key === key);
  const holder = lock?.holders.find((candidate) => candidate.id === id);
  if (lock && holder) dialog.open(poller.backend, lock.key, holder);
});
onButtonClick('pause', () => poller.togglePause());
filter.addEventListener('input', () => {
  claimSearch.select(poller.backend, filter.value);
  renderPage();
  writeFragment();
});
addEventListener('keydown', (event) => {
  if (event.key !== '/' || event.ctrlKey || event.metaKey || event.target instanceof HTMLInputElement) return;
  event.preventDefault();
  filter.focus();
});
addEventListener('hashchange', readFragment);
setUpTheme(getElement('theme', HTMLElement));
readFragment();
