/*
 * Publishes the heartbeats of one Locker, and receives revoke commands in the same slot.
 *
 * A heartbeat is one compare-and-set against the text that the Locker last saw. A revoke command changes that text, so
 * the next heartbeat fails, and the Locker reads the slot. A command therefore cannot be overwritten before it is read,
 * and a Locker that receives no commands rarely reads.
 */

import { LockBackendError } from '../../contract/errors.js';
import type { Clock } from '../../util/clock.js';
import { toAsciiJson } from '../record-text.js';
import { getRecordTtlMs, type HeartbeatRecord } from './heartbeat-record.js';
import type { HeartbeatSlots } from './heartbeat-slots.js';

/** The slot is read at least this often, which keeps the estimate of the backend's clock accurate. */
const READ_INTERVAL_MS = 60_000;
/** Commands can keep changing the slot. After this many conflicts, the next heartbeat tries again. */
const MAX_CONFLICTS = 3;

export interface HeartbeatSource {
  readonly lockerId: string;
  /** Describes the Locker's current activity. `at` is the backend's time. */
  createRecord(at: number): HeartbeatRecord;
  revoke(holderId: string, reason: string): void;
}

export class HeartbeatWriter {
  #slot: number | undefined;
  /** The text of the slot, or `undefined` if it is not known to contain a record of this Locker. */
  #text: string | undefined;
  #isReporting = false;
  #lastRead = { mono: -Infinity, backendTime: 0 };

  constructor(
    private readonly slots: HeartbeatSlots,
    private readonly clock: Clock,
    private readonly source: HeartbeatSource,
  ) {}

  /** Whether the slot may list a holder or a wait, so that one more heartbeat is needed even if the Locker is idle. */
  get isReporting(): boolean {
    return this.#isReporting;
  }

  /** Writes one heartbeat. Calls must not overlap. */
  async beat(): Promise<void> {
    if (this.clock.mono() - this.#lastRead.mono > READ_INTERVAL_MS) await this.#readSlot();
    for (let conflicts = 0; conflicts < MAX_CONFLICTS; conflicts++) {
      if (this.#slot === undefined || this.#text === undefined) {
        await this.#claimSlot();
        return;
      }
      if (await this.#write(this.#slot, this.#text)) return;
      await this.#readSlot();
    }
  }

  /** Frees the slot at shutdown. If that fails, the record expires. */
  async leave(): Promise<void> {
    if (this.#slot !== undefined && this.#text !== undefined) await this.#write(this.#slot, this.#text, 1);
  }

  /** Executes the commands in the slot, or notices that the slot has expired or belongs to another Locker. */
  async #readSlot(): Promise<void> {
    if (this.#slot === undefined) return;
    const { heartbeat, now } = await this.slots.read(this.#slot);
    this.#setBackendTime(now);
    const own = heartbeat?.record.locker === this.source.lockerId ? heartbeat : undefined;
    this.#text = own?.text;
    for (const { id, revoke } of own?.record.holders ?? []) if (revoke !== undefined) this.source.revoke(id, revoke);
  }

  async #claimSlot(): Promise<void> {
    // An earlier claim may have succeeded although its reply was lost.
    await this.#readSlot();
    if (this.#text !== undefined) return;
    for (const slot of this.slots.candidates()) {
      this.#setBackendTime(await this.slots.include(slot));
      this.#slot = slot;
      if (await this.#write(slot, undefined)) return;
    }
    throw new LockBackendError('No heartbeat slot is free, because too many processes use this backend.', {
      outcome: 'not-applied',
    });
  }

  async #write(slot: number, expected: string | undefined, ttlMs?: number): Promise<boolean> {
    const { mono, backendTime } = this.#lastRead;
    const record = this.source.createRecord(Math.round(backendTime + this.clock.mono() - mono));
    const hasEntries = record.holders.length + record.waits.length + record.omitted > 0;
    const text = toAsciiJson(record);
    // A write that fails may still have been applied.
    this.#isReporting ||= hasEntries;
    if (!(await this.slots.write(slot, expected, text, ttlMs ?? getRecordTtlMs(record)))) return false;
    this.#text = text;
    this.#isReporting = hasEntries;
    return true;
  }

  #setBackendTime(backendTime: number): void {
    this.#lastRead = { mono: this.clock.mono(), backendTime };
  }
}
