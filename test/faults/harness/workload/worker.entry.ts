/** Entry of the processes that the laboratory starts. */
import { setTimeout as sleep } from 'node:timers/promises';
import { seeded } from '../../../support/random.js';
import { Recorder } from '../history/recorder.js';
import type { BankAnswer } from './bank.js';
import { Call } from './call.js';
import { HandoffTrap } from './handoff-trap.js';
import { HABITS } from './habits.js';
import { Locks } from '../client/locks.js';
import { RemoteBank } from './remote-bank.js';
import type { Habit, Order, Task } from './task.js';
import { watchItself } from './watch-itself.js';

const task = JSON.parse(process.argv[2] ?? '') as Task;
const recorder = new Recorder(task.history, task.process);
const bank = new RemoteBank();
const trap = new HandoffTrap();
const random = seeded(task.seed);
let { manner } = task;
let calls = 0;
let isClosing = false;

function oneOf<T>(list: readonly T[]): T {
  return list[Math.floor(random() * list.length)] as T;
}

/** Permits have keys of their own: readers of one process are one holder, who would count as one. */
function callOf(habit: Habit): Call {
  const key = oneOf(task.keys);
  const id = `${task.process}#${calls++}`;
  const named = habit === 'permits' ? `${key}-permits` : key;
  return new Call(named, id, random, task.leaseMs, recorder, bank, () => manner);
}

async function turn(call: Call, habit: Habit): Promise<void> {
  if (habit !== 'plain') {
    await HABITS[habit](call, locks, task);
    return;
  }
  call.asked(task.waitMs);
  const held = await locks.acquire(call.key, AbortSignal.timeout(60_000));
  call.granted(held);
  await trap.onGrant(call, held);
  await call.work(held);
  await call.release(held);
}

async function client(): Promise<void> {
  while (!isClosing) {
    const habit = oneOf(manner.habits);
    const call = callOf(habit);
    trap.calls.add(call);
    await turn(call, habit).catch((error: unknown) => call.refused(error));
    trap.calls.delete(call);
    await sleep(random() * 5);
  }
}

watchItself(recorder);
const locks = await Locks.open(task, recorder);
const clients = Array.from({ length: task.clients }, () => client());
recorder.add({ op: 'process', phase: 'started' });
process.send?.({ started: true });

process.on('message', (message: Order | { readonly id: number; readonly answer: BankAnswer }) => {
  if ('answer' in message) bank.answered(message.id, message.answer);
  else if ('manner' in message) ({ manner } = message);
  else if ('blockMs' in message) block(message.blockMs);
  else if ('atHandoff' in message) trap.arm(message.atHandoff ?? undefined);
  else if ('queued' in message) trap.queued.add(message.queued);
  else if ('exit' in message) process.exit(1);
  else void close();
});

function block(ms: number): void {
  for (const end = performance.now() + ms; performance.now() < end;);
}

/** As Nest does it at a SIGTERM: whoever holds a key may finish, whoever waits is refused. */
async function close(): Promise<void> {
  isClosing = true;
  recorder.add({ op: 'process', phase: 'closing' });
  try {
    await locks.close();
  } finally {
    // A library that fails to close is found out as a rejection that nobody handles, not by what hangs after it.
    await Promise.all(clients);
    recorder.add({ op: 'process', phase: 'closed' });
    process.disconnect();
  }
}
