import { Logger } from '@nestjs/common';
import type { Locker } from '../../core/locker.js';
import type { LockedMember } from '../decorators/lock.metadata.js';
import { describeReplacement } from '../module/lock.service.js';
import { getShortestInterval } from '../schedule/method.schedule.js';

/** Runs of a schedule come a little early and late: so much of the pause between two of them is enough. */
const LONGEST_PART = 0.9;

/**
 * What is no error, and hardly meant. Each is told once, with all methods that it is about: an application has many instances of
 * one class.
 */
export class StartupWarnings {
  readonly #foreign = new Set<string>();
  #replacement = '';
  readonly #overridden = new Set<string>();
  readonly #keptTooLong = new Set<string>();

  /** LockService is a mock, perhaps: an application may be tested with one, as long as it calls nothing that is locked. */
  addReplacedService({ name }: LockedMember, locks: unknown): void {
    this.#foreign.add(name);
    this.#replacement = describeReplacement(locks);
  }

  addUnlockedOverride(name: string): void {
    this.#overridden.add(name);
  }

  /** The next run of the schedule finds the key still kept from the one before. */
  checkMinHold({ name, method, rule }: LockedMember, locker: Locker): void {
    const { minHoldMs } = rule.getSettings(locker);
    const pauseMs = getShortestInterval(method);
    if (pauseMs !== undefined && minHoldMs > LONGEST_PART * pauseMs) {
      this.#keptTooLong.add(`${name} (minHold ${String(minHoldMs)} ms, a run every ${String(pauseMs)} ms)`);
    }
  }

  log(): void {
    tell(
      this.#foreign,
      `LockService was replaced by ${this.#replacement} These methods will throw an error when they are called:`,
    );
    tell(
      this.#overridden,
      'These methods run without a lock. They replace a @Locked method of the class that they extend:',
      'Put @Locked above them too.',
    );
    tell(
      this.#keptTooLong,
      'Runs of these methods will be skipped. `minHold` keeps the key until the next run has begun:',
      'Make `minHold` half as long as the pause between two runs.',
    );
  }
}

function tell(names: ReadonlySet<string>, fault: string, cure = ''): void {
  if (names.size > 0) new Logger('nestjs-locked').warn(`${fault} ${[...names].join(', ')}. ${cure}`.trimEnd());
}
