import { type EventEmitter, once } from 'node:events';
import { setImmediate, setTimeout as sleep } from 'node:timers/promises';
import { currentLease } from 'nestjs-locked';

const CHARGE_MS = 10;
export const RECEIPT_PATTERN = /receipt \d+/g;

/** It has the shape of a server-sent event, so that every caller can receive it. */
export interface Receipt {
  readonly data: string;
}

/** The effect of a method that has done its check. */
export interface Payment {
  charge(): Promise<Receipt>;
  /** Charges in a listener of the event. */
  chargeOn(emitter: EventEmitter, event: string): void;
}

/** For a caller that `once()` has skipped. */
export const ALREADY_PAID: Payment = {
  charge: () => Promise.resolve({ data: 'already paid' }),
  chargeOn: () => undefined,
};

/** An imitation of a remote account, which loses an update unless its check and its charge are under one lease. */
export class Account {
  /** The number of charges that were not overwritten. */
  balance = 0;
  /** The number of charges that have ended while the lease of their check was still held. */
  coveredCharges = 0;
  readonly #charges: Promise<Receipt>[] = [];

  /** Reads the balance. Throws outside the lock. */
  check(): Payment {
    const lease = currentLease();
    const { balance } = this;
    const write = async (): Promise<Receipt> => {
      await sleep(CHARGE_MS);
      // After a stall, the timer can fire before a release that is due at the end of the turn.
      await setImmediate();
      this.balance = balance + 1;
      if (lease.state === 'held') this.coveredCharges++;
      return { data: `receipt ${this.balance}` };
    };
    return {
      charge: () => this.#track(write()),
      chargeOn: (emitter, event) => void this.#track(once(emitter, event).then(write)),
    };
  }

  /** Resolves when the charges that have started, or that wait for an event, have ended. */
  async settle(): Promise<void> {
    await Promise.all(this.#charges);
  }

  #track(charge: Promise<Receipt>): Promise<Receipt> {
    this.#charges.push(charge);
    return charge;
  }
}
