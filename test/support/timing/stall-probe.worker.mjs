// A thread that only runs a timer, so it is late only when the machine pauses. It replies to each message with its
// pauses so far, on the clock of period.ts. Started by stall-monitor.ts.
import { parentPort } from 'node:worker_threads';

const INTERVAL_MS = 10;
/** The resolution of timers. */
const MIN_PAUSE_MS = 1;

const now = () => Number(process.hrtime.bigint()) / 1e6;
const pauses = [];
let lastTickAt = now();

function tick() {
  const dueAt = lastTickAt + INTERVAL_MS;
  lastTickAt = now();
  if (lastTickAt - dueAt >= MIN_PAUSE_MS) pauses.push({ from: dueAt, until: lastTickAt });
}

setInterval(tick, INTERVAL_MS);
parentPort.on('message', () => {
  tick();
  parentPort.postMessage(pauses);
});
