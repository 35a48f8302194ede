/* A worker process of the failover comparison. Its seed decides the time, the key and the duration of every call. */
import { EventEmitter, once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { createSeededRandom } from '../../../../support/random.js';
import { toSharedTime } from '../../history/recorder.js';
import type { Hold } from '../library.js';
import { CONTENDERS } from './contenders.js';
import type { Command, WorkerConfig, WorkerMessage } from './messages.js';
import type { KeyHold } from './observations.js';
import { CALLS_PER_SECOND, CHECK_MS, KEYS, MAX_HOLD_MS, TIMING } from './settings.js';

const { contender, connection, slot, seed } = JSON.parse(process.argv[2]!) as WorkerConfig;
const index = CONTENDERS.findIndex(({ name }) => name === contender);
const holds: KeyHold[] = [];
const events = new EventEmitter();

const send = (message: WorkerMessage): void => void process.send!(message);

/** Works until the time is over, or until the library reports a loss. */
async function work(hold: Hold, key: string, holdMs: number): Promise<void> {
  const observed: KeyHold = { slot, key, checks: [] };
  holds.push(observed);
  events.emit('grant');
  const until = performance.now() + holdMs;
  do {
    // Read before the check, so that a pause of this process cannot make the hold look longer.
    const checkedAt = toSharedTime(performance.now());
    if (!hold.isHeld()) {
      observed.wasTold = true;
      return;
    }
    observed.checks.push(checkedAt);
    await sleep(CHECK_MS);
  } while (performance.now() < until);
  observed.wasTold = false;
}

/** Repeats the call until it gets the lock, because redlock reports a busy key and a failure in the same way. */
async function call(key: string, holdMs: number): Promise<void> {
  const state = { wasGranted: false };
  for (;;) {
    await withLock(key, (hold) => {
      state.wasGranted = true;
      return work(hold, key, holdMs);
    }).catch(() => undefined);
    if (state.wasGranted) return;
    await sleep(TIMING.retryMs);
  }
}

// redis-semaphore reports a failed refresh as an unhandled rejection, and each of its holders listens for that.
process.setMaxListeners(Infinity);
process.on('unhandledRejection', () => undefined);
process.on('disconnect', () => process.exit());

const withLock = await CONTENDERS[index]!.open(connection);
// Connects and loads the scripts, so that all libraries begin the traffic in the same state.
await withLock(`${index}:warm-up:${slot}`, () => Promise.resolve());
send({ op: 'ready' });
await once(process, 'message');
process.on('message', (command: Command) => {
  if (command === 'report') send({ op: 'report', holds });
  else events.once('grant', () => send({ op: 'granted' }));
});

const random = createSeededRandom(seed);
let nextCallAt = performance.now();
for (;;) {
  nextCallAt += (2 * random() * 1_000) / CALLS_PER_SECOND;
  await sleep(Math.max(0, nextCallAt - performance.now()));
  // The libraries share the servers, so each has its own keys.
  void call(`${index}:${Math.floor(random() * KEYS)}`, random() * MAX_HOLD_MS);
}
