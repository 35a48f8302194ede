import type { JobCommandResponse } from '../dashboard.messages.js';
import type { Action } from './action.dialog.js';
import { type Job, sendJobCommand, type State } from './api.js';
import { h } from './dom.js';
import { formatTime } from './format.js';
import { keyText, note, notice } from './parts.js';

export function pauseAction({ backend }: State, { key, method }: Job): Action {
  return {
    title: 'Pause this job',
    verb: 'Pause',
    details: { Key: keyText(key), Method: method },
    explanation: 'No instance starts the job until it is resumed, even after a deployment. A current run finishes.',
    placeholder: 'Shown with the paused job',
    progress: 'Pausing…',
    send: (reason) => sendJobCommand({ backend, key, command: 'pause', reason }).then(describeOutcome),
  };
}

/** Ends only the pause that the dialog shows, even if the job has been resumed and paused again since. */
export function resumeAction({ backend }: State, { key, method }: Job, pause: NonNullable<Job['paused']>): Action {
  return {
    title: 'Resume this job',
    verb: 'Resume',
    details: {
      Key: keyText(key),
      Method: method,
      'Paused at': formatTime(pause.since),
      Because: h('bdi', {}, pause.reason),
    },
    explanation: 'If the job has missed ticks, the latest one runs once.',
    option: 'Skip that run, and wait for the next tick',
    placeholder: 'The application writes this to its log',
    progress: 'Resuming…',
    send: (reason, skip) =>
      sendJobCommand({ backend, key, command: skip ? 'resumeAndSkip' : 'resume', pause, reason }).then(describeOutcome),
  };
}

function describeOutcome({ outcome, pause }: JobCommandResponse): HTMLElement {
  switch (outcome) {
    case 'paused':
      return notice('good', 'Paused', 'The job stays paused until it is resumed.');
    case 'alreadyPaused':
      return notice(
        'warning',
        'Already paused',
        'The job has been paused since you opened this dialog. Nothing was changed.',
        pause && note(`Paused at ${formatTime(pause.since)}, because: `, h('bdi', {}, pause.reason)),
      );
    case 'resumed':
      return notice('good', 'Resumed', 'The job follows its schedule again.');
    case 'notPaused':
      return notice('neutral', 'Not paused', 'The job was already resumed. Nothing was changed.');
    case 'otherPause':
      return notice(
        'warning',
        'Not resumed',
        'The job has been paused again since you opened this dialog, and its row shows the new reason. Nothing was changed.',
      );
  }
}
