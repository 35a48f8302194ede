/*
 * The reply of a locked handler can emit its value under the lock, and complete only after the release. NestJS then
 * sends the completion as a message of its own, which older versions mishandle on Kafka. The client receives an extra
 * `null`, and NestJS 10 loses a completion that arrives while it is still sending the value.
 *
 * So such a call ends as with `awaitRelease: false`. Holding the value back until the release would also join it to the
 * completion, but global interceptors would then receive it outside the lock, and would never receive that of an endless
 * Observable.
 */

import type { Settings } from '../../core/contract/options.js';
import { DONE } from '../results/held-subscription.js';
import { createAttempt, type HandlerCall, type LockAttempt } from './lock-attempt.js';

/**
 * Like {@link createAttempt}, but a handler whose reply is emitted under the lock does not wait for the release. Any other
 * handler does, so that its reply can still report a loss that only the release reveals.
 */
export function createEarlyCompletingAttempt(call: HandlerCall, onHandlerStart: () => void): LockAttempt {
  let hasReplied = false;

  const body: HandlerCall['body'] = async (held) => {
    const result = await call.body(held);
    hasReplied = result === DONE;
    return result;
  };

  const adapt = (settings: Settings): Settings => ({
    ...settings,
    // A method's Promise can resolve to an Observable, so this is known only at the release.
    get awaitRelease() {
      return settings.awaitRelease && !hasReplied;
    },
  });

  const attempt = createAttempt({ ...call, body }, onHandlerStart);
  return { ...attempt, run: (settings, ...hooks) => attempt.run(adapt(settings), ...hooks) };
}
