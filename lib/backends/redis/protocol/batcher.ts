import { TimerQueue } from '../../../core/util/timer-queue.js';
import { systemClock } from '../../../core/util/clock.js';
import { OPERATION_TIMEOUT_MS } from '../../../core/contract/deadline.js';
import { Fifo, type FifoEntry } from '../../../core/util/fifo.js';
import { YoungMap } from '../../../core/util/young-map.js';
import type { ScriptClient } from '../client/redis.client.js';
import { isErrorReply } from '../client/redis.errors.js';
import { type Reply, runScript } from './run-script.js';

/** One operation of the script: its name and arguments, and the keys it needs. */
export interface Operation extends FifoEntry<Operation> {
  readonly call: readonly [name: string, ...args: (string | number)[]];
  readonly keys: readonly string[];
  /** @param sent monotonic time just before it was written */
  onReply(reply: Reply, sent: number): void;
  onError(error: unknown): void;
}

/**
 * Large enough that a busy process sends few commands; small enough that the server works on one batch while we work on
 * the answers of the one before, and that no script lasts longer than a ms.
 */
const LARGEST_BATCH = 32;

/**
 * Enough to keep a server busy that is some ms away. What is asked for beyond that waits here and not on the wire: so the
 * time for an answer begins when the server can begin, however much is asked for at once.
 */
const MOST_UNDER_WAY = 16 * LARGEST_BATCH;

/** Of one operation: its name and what the script takes with it. */
const LINES = 5;

/** Before core gives up on a call, so that the error says what was waited for. */
const ANSWERED_WITHIN_MS = OPERATION_TIMEOUT_MS - 200;

/** Operations that take effect in the order in which they were submitted. */
class Group {
  readonly urgent = new Fifo<Operation>();
  readonly others = new Fifo<Operation>();
  /** How many were written and have no answer yet. */
  underWay = 0;

  constructor(readonly name: string) {}

  get waiting(): number {
    return this.urgent.size + this.others.size;
  }

  take(most: number): Operation[] {
    const taken: Operation[] = [];
    for (const queue of [this.urgent, this.others]) {
      for (let head = queue.head; head && taken.length < most; head = queue.head) {
        queue.remove(head);
        taken.push(head);
      }
    }
    return taken;
  }
}

/** Lets the operations of one tick travel together, a script for each group; each gets its own result. */
export class Batcher {
  readonly #groups = new YoungMap<string, Group>();
  /** Those that were given something in this tick. */
  #due: Group[] = [];
  /** One timer serves all batches. */
  readonly #clock = new TimerQueue(systemClock);

  constructor(
    private readonly client: () => ScriptClient,
    /** The lines that the script reads before its operations. */
    private readonly header: () => string,
  ) {}

  /** @param isUrgent whether it may overtake others of its group that are not written yet */
  submit(name: string, operation: Operation, isUrgent = false): void {
    let group = this.#groups.get(name);
    if (group === undefined) this.#groups.set(name, (group = new Group(name)));
    (isUrgent ? group.urgent : group.others).push(operation);
    const { waiting } = group;
    if (waiting >= LARGEST_BATCH) this.#send(group);
    else if (waiting === 1) this.#flushSoon(group);
  }

  /** An idle server gets its work in this tick. While it is busy, a whole turn of the event loop is collected. */
  #flushSoon(group: Group): void {
    if (this.#due.push(group) > 1) return;
    if (group.underWay === 0) process.nextTick(this.#flush);
    else setImmediate(this.#flush);
  }

  readonly #flush = (): void => {
    const due = this.#due;
    this.#due = [];
    for (const group of due) this.#send(group);
  };

  #send(group: Group): void {
    while (group.waiting > 0 && group.underWay < MOST_UNDER_WAY) this.#write(group, group.take(LARGEST_BATCH));
  }

  #write(group: Group, batch: readonly Operation[]): void {
    const keys: string[] = [];
    let text = this.header();
    for (const operation of batch) {
      for (const key of operation.keys) keys.push(key);
      for (let i = 0; i < LINES; i++) text += `${String(operation.call[i] ?? '')}\n`;
    }
    let isOver = false;
    const end = (): void => {
      isOver = true;
      alarm.cancel();
      group.underWay -= batch.length;
      this.#send(group);
      // In a cluster each key is a group of its own; elsewhere there is only one, and it stays.
      if (group.underWay === 0 && this.#groups.size > 1) this.#groups.delete(group.name);
    };
    const fail = (error: unknown): void => {
      if (isOver) return;
      // What waits behind it would only be written to a server that cannot be reached.
      const failed = isErrorReply(error) ? batch : [...batch, ...group.take(Infinity)];
      end();
      for (const operation of failed) operation.onError(error);
    };
    const fallSilent = (): void => fail(new Error(`no answer within ${String(ANSWERED_WITHIN_MS)} ms`));
    const sent = systemClock.mono();
    group.underWay += batch.length;
    const settle = (replies: readonly unknown[]): void => {
      if (isOver) return;
      end();
      batch.forEach((operation, i) => {
        const reply = replies[i];
        if (typeof reply === 'string') operation.onReply(reply, sent);
        else operation.onError(new Error('not an answer to all that was sent'));
      });
    };
    // A driver has been seen to wait for ever.
    const alarm = this.#clock.at(sent + ANSWERED_WITHIN_MS, fallSilent, { afterIo: true });
    runScript(this.client(), keys, text).then(settle, fail);
  }
}
