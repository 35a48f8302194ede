/* The entry point of the page. The backend and the filter are in the URL's fragment, which no server logs. */

import { getElement } from './dom.js';
import { Poller } from './poller.js';
import { RevokeDialog } from './revoke.dialog.js';
import { renderBackends, renderState } from './state.view.js';
import { renderStatus } from './status.view.js';
import { setUpTheme } from './theme.js';

const filter = getElement('filter', HTMLInputElement);
const poller = new Poller(renderPage);
const dialog = new RevokeDialog(() => void poller.refresh());
/** Kept while another backend is loading or failing, so that the user can switch back. */
let backends: readonly string[] = ['default'];

function renderPage(): void {
  const state = poller.reading?.state;
  backends = state?.backends ?? backends;
  renderBackends([...new Set([...backends, poller.backend])], poller.backend);
  renderStatus(poller);
  renderState(state, filter.value);
}

function readFragment(): void {
  const parameters = new URLSearchParams(location.hash.slice(1));
  filter.value = parameters.get('filter') ?? '';
  poller.select(parameters.get('backend') ?? 'default');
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
  poller.select(id);
  writeFragment();
});
onButtonClick('sections', ({ id, revoke: key }) => {
  const lock = poller.reading?.state.locks.find((candidate) => candidate.key === key);
  const holder = lock?.holders.find((candidate) => candidate.id === id);
  if (lock && holder) dialog.open(poller.backend, lock.key, holder);
});
onButtonClick('pause', () => poller.togglePause());
filter.addEventListener('input', () => {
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
