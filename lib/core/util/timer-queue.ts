import { AsyncLocalStorage } from 'node:async_hooks';
import type { Clock, ClockTimer } from './clock.js';
import { Heap, type HeapEntry } from './heap.js';

interface AlarmOptions {
  /** Keeps the process alive. */
  readonly keepAlive?: boolean;
  /**
   * It judges that nothing has arrived, so it rings a turn of the event loop after it is due: timers of a process that
   * was blocked or stopped come before what it has not yet read. One turn reads one answer: an exchange of several is
   * still judged by where it has come to, and drivers have bounds of their own.
   */
  readonly afterIo?: boolean;
}

class Alarm implements HeapEntry, ClockTimer {
  index = -1;
  sequence = 0;
  isSet = true;
  /** When one that rings after reading was found to be due: what had arrived by then has been read once it rings. */
  dueAt: number | undefined;

  constructor(
    private readonly clock: { remove(alarm: Alarm): void },
    readonly at: number,
    readonly ring: (now: number) => void,
    readonly isAwaited: boolean,
    readonly afterReading: boolean,
  ) {}

  cancel(): void {
    this.clock.remove(this);
  }
}

/**
 * Many timers on one of the machine's. Nearly all bounds of a lock are cancelled long before they are due, so the
 * machine's timer is left as it is when that happens: it fires early, for nothing, and is set again for what is left.
 */
export class TimerQueue implements Clock {
  readonly #alarms = new Heap<Alarm>();
  /** How many of them somebody awaits. */
  #awaited = 0;
  /** An alarm rings for whoever set it, not in the async context of whoever happened to set the machine's timer. */
  readonly #outside = AsyncLocalStorage.snapshot();
  #timer: ClockTimer | undefined;
  #timerAt = Infinity;

  constructor(private readonly machine: Clock) {}

  mono(): number {
    return this.machine.mono();
  }

  wall(): number {
    return this.machine.wall();
  }

  setTimer(callback: () => void, delayMs: number, keepAlive = false): ClockTimer {
    return this.at(this.mono() + delayMs, callback, { keepAlive });
  }

  /** Rings once, at that monotonic time, and tells the time that it judges by. */
  at(
    time: number,
    ring: (now: number) => void,
    { keepAlive: isAwaited = false, afterIo: afterReading = false }: AlarmOptions = {},
  ): ClockTimer {
    const alarm = new Alarm(this, time, ring, isAwaited, afterReading);
    this.#alarms.add(alarm);
    if (alarm.at < this.#timerAt) this.#set(alarm.at);
    if (isAwaited && this.#awaited++ === 0) this.#timer?.keepAlive?.(true);
    return alarm;
  }

  /** @internal */
  remove(alarm: Alarm): void {
    if (!alarm.isSet) return;
    alarm.isSet = false;
    this.#alarms.remove(alarm);
    if (alarm.isAwaited && --this.#awaited === 0) this.#timer?.keepAlive?.(false);
  }

  /** Lets go of the machine's timer; what is still set, the bound on a call under way, rings all the same. */
  close(): void {
    if (this.#alarms.size > 0) return;
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#timerAt = Infinity;
  }

  #set(at: number): void {
    this.#timer?.cancel();
    this.#timerAt = at;
    const fire = (): void => this.#outside(() => this.#fire());
    this.#timer = this.machine.setTimer(fire, at - this.mono(), this.#awaited > 0);
  }

  #fire(): void {
    this.#timer = undefined;
    this.#timerAt = Infinity;
    const now = this.mono();
    const due = this.#takeDue(now);
    try {
      for (const alarm of due) {
        // One that rang before may have cancelled it.
        if (!alarm.isSet) continue;
        if (alarm.afterReading && alarm.dueAt === undefined) {
          alarm.dueAt = now;
          continue;
        }
        this.remove(alarm);
        alarm.ring(alarm.dueAt ?? now);
      }
    } finally {
      // Whatever one of them throws: the others are set, and their leases have to be renewed.
      for (const alarm of due) if (alarm.isSet) this.#alarms.reinsert(alarm);
      const next = this.#alarms.first?.at ?? Infinity;
      if (next < this.#timerAt) this.#set(next);
    }
  }

  /** Removes all alarms that are due, and returns them, the earliest first. */
  #takeDue(now: number): Alarm[] {
    const due: Alarm[] = [];
    for (let { first } = this.#alarms; first !== undefined && first.at <= now; { first } = this.#alarms) {
      this.#alarms.remove(first);
      due.push(first);
    }
    return due;
  }
}
