import type { State } from './api.js';
import { type Child, getElement, h, render } from './dom.js';
import { formatTime } from './format.js';
import { notice, type Tone } from './parts.js';
import type { Poller } from './poller.js';

/** Whether the state has the locks of only one process, so that no total is known. */
export function isPartial({ outage, gaps }: State): boolean {
  return outage !== undefined || gaps.some(({ code }) => code === 'noHeartbeats');
}

/** Shows whether the page is up to date, and why not. This is in the header, which stays in view. */
export function renderStatus(poller: Poller): void {
  const { reading, error, isFrozen, isSlow } = poller;
  const [tone, text] = getStatus(poller);
  const time = reading && formatTime(reading.at);
  render('status', h('span', { class: `pulse ${tone}` }, text), time && h('time', {}, time));
  render('freeze', isFrozen ? 'Unfreeze' : 'Freeze');
  render('failure', failureNotice(poller));
  getElement('main', HTMLElement).classList.toggle('stale', error !== undefined || isSlow);
}

function getStatus({ reading, error, isFrozen, isSlow }: Poller): [Tone, string] {
  if (isFrozen) return ['neutral', 'Frozen'];
  if (error !== undefined) return ['danger', 'Not updating'];
  if (reading?.state.outage !== undefined) return ['danger', 'Outage'];
  if (isSlow) return ['warning', 'Waiting'];
  if (!reading) return ['neutral', 'Loading'];
  return isPartial(reading.state) ? ['warning', 'Partial'] : ['good', 'Live'];
}

function failureNotice({ reading, error, isFrozen }: Poller): Child {
  if (error !== undefined) {
    const title = reading
      ? `Refreshing failed. This is the state at ${formatTime(reading.at)}.`
      : 'The state could not be loaded';
    return notice('danger', title, isFrozen ? error : `${error} Retrying.`);
  }

  const outage = reading?.state.outage;
  return outage !== undefined && notice('danger', 'The backend is unavailable. This view is incomplete.', outage);
}
