import { getElement, h, render } from './dom.js';
import { formatTime } from './format.js';
import { notice, type Tone } from './parts.js';
import type { Poller } from './poller.js';

/** Shows whether the page is up to date, and why not. */
export function renderStatus(poller: Poller): void {
  const { reading, error, isPaused } = poller;
  const [tone, text] = getStatus(poller);
  const time = reading && formatTime(reading.at);
  render('status', h('span', { class: `pulse ${tone}` }, text), time && h('time', {}, time));
  render('pause', isPaused ? 'Resume' : 'Pause');
  const title = time ? `Refreshing failed. This is the state at ${time}.` : 'The state could not be loaded';
  render('failure', error !== undefined && notice('danger', title, isPaused ? error : `${error} Retrying.`));
  getElement('main', HTMLElement).classList.toggle('stale', error !== undefined);
}

function getStatus({ reading, error, isPaused, isSlow }: Poller): [Tone, string] {
  if (isPaused) return ['neutral', 'Paused'];
  if (error !== undefined) return ['danger', 'Not updating'];
  if (isSlow) return ['warning', 'Waiting'];
  return reading ? ['good', 'Live'] : ['neutral', 'Loading'];
}
