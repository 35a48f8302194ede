// A thread that only runs a timer, so it is late only when the machine pauses. It replies to each message with its
// longest pause since the previous message, in ms. Started by stall-monitor.ts.
import { parentPort } from 'node:worker_threads';

const INTERVAL_MS = 10;

let lastTickAt = performance.now();
let longestPauseMs = 0;

function tick() {
  const now = performance.now();
  longestPauseMs = Math.max(longestPauseMs, now - lastTickAt - INTERVAL_MS);
  lastTickAt = now;
}

setInterval(tick, INTERVAL_MS);
parentPort.on('message', () => {
  tick();
  parentPort.postMessage(longestPauseMs);
  longestPauseMs = 0;
});
