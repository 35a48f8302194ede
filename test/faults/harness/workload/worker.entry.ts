/** The entry point of a worker process. */
import { setTimeout as sleep } from 'node:timers/promises';
import { createSeededRandom } from '../../../support/random.js';
import { Recorder } from '../history/recorder.js';
import type { RegisterReply } from './register-server.js';
import { Call } from './call.js';
import { HandoffTrap } from './handoff-trap.js';
import { SCENARIOS } from './scenarios.js';
import { Locks } from '../client/locks.js';
import { RegisterClient } from './register-client.js';
import type { Scenario, WorkerCommand, WorkerConfig } from './worker-config.js';
import { monitorProcess } from './monitor-process.js';

const config = JSON.parse(process.argv[2] ?? '') as WorkerConfig;
const recorder = new Recorder(config.history, config.process);
const registers = new RegisterClient();
const trap = new HandoffTrap();
const random = createSeededRandom(config.seed);
let { profile } = config;
let calls = 0;
let isClosing = false;

function pick<T>(list: readonly T[]): T {
  return list[Math.floor(random() * list.length)] as T;
}

/**
 * Semaphores use separate keys: the shared-lock callers of one process form one holder, which would take only one
 * permit.
 */
function createCall(scenario: Scenario): Call {
  const key = pick(config.keys);
  const id = `${config.process}#${calls++}`;
  const lockKey = scenario === 'permits' ? `${key}-permits` : key;
  return new Call(lockKey, id, random, config.leaseMs, recorder, registers, () => profile);
}

async function runCall(call: Call, scenario: Scenario): Promise<void> {
  if (scenario !== 'plain') {
    await SCENARIOS[scenario](call, locks, config);
    return;
  }
  call.recordRequest(config.waitMs);
  const held = await locks.acquire(call.key, AbortSignal.timeout(60_000));
  call.recordGrant(held);
  await trap.onGrant(call, held);
  await call.work(held);
  await call.release(held);
}

async function runCaller(): Promise<void> {
  while (!isClosing) {
    const scenario = pick(profile.scenarios);
    const call = createCall(scenario);
    trap.calls.add(call);
    await runCall(call, scenario).catch((error: unknown) => call.recordFailure(error));
    trap.calls.delete(call);
    await sleep(random() * 5);
  }
}

monitorProcess(recorder);
const locks = await Locks.open(config, recorder);
const callers = Array.from({ length: config.callers }, () => runCaller());
recorder.add({ op: 'process', phase: 'started' });
process.send?.({ started: true });

process.on('message', (message: WorkerCommand | { readonly id: number; readonly reply: RegisterReply }) => {
  if ('reply' in message) registers.onReply(message.id, message.reply);
  else if ('profile' in message) ({ profile } = message);
  else if ('blockMs' in message) block(message.blockMs);
  else if ('atHandoff' in message) trap.arm(message.atHandoff ?? undefined);
  else if ('queued' in message) trap.queued.add(message.queued);
  else if ('exit' in message) process.exit(1);
  else void close();
});

function block(ms: number): void {
  for (const end = performance.now() + ms; performance.now() < end;);
}

/** Shuts down as Nest does on SIGTERM: holders may finish, and waiters are rejected. */
async function close(): Promise<void> {
  isClosing = true;
  recorder.add({ op: 'process', phase: 'closing' });
  try {
    await locks.close();
  } finally {
    // Exit even if close() fails, so that the failure is reported as an unhandled rejection and not as a hanging
    // process.
    await Promise.all(callers);
    recorder.add({ op: 'process', phase: 'closed' });
    process.disconnect?.();
  }
}
