import type { EventEmitter } from 'node:events';
import { warnAboutUnfinishedWork } from '../../core/call/unfinished-result.js';
import { isFollowUpOf, searchHeld } from '../../core/lease/current-lease.js';
import type { RawResponse } from './response-end.js';

/** Warns if locked code pipes a stream to this response, and releases its lock before the stream has ended. */
export function watchPipedStream(response: RawResponse): void {
  response.once('pipe', onPipe);
}

/** Runs in the async context of the code that has called `pipe()` or `sendFile()`. */
function onPipe(source: EventEmitter): void {
  // The subscriber of a locked Observable runs in the holder's async context, but is not locked code.
  const leases = searchHeld((scope) => (scope.isReentrant || isFollowUpOf(scope) ? undefined : scope.leases));
  if (!leases) return;
  source.once('end', () => {
    if (leases.every(({ state }) => state === 'released')) warnAboutUnfinishedWork('a piped response', leases);
  });
}
