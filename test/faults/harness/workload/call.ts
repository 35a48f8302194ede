import { setTimeout as sleep } from 'node:timers/promises';
import type { LeaseBounds, RegisterKind } from '../history/event.js';
import { type Recorder, toSharedTime } from '../history/recorder.js';
import type { HeldLease } from '../client/held-lease.js';
import type { RegisterClient } from './register-client.js';
import type { Scenario, WorkloadProfile } from './worker-config.js';

/** The longest time between a caller's read and its write: normally in ms, and for long work in leases. */
const MAX_WORK_MS = 30;
const MAX_LONG_WORK_LEASES = 2;

/** One call of the workload, from the acquire request to the release. Records each step in the history. */
export class Call {
  wasGranted = false;

  constructor(
    readonly key: string,
    readonly id: string,
    readonly random: () => number,
    private readonly leaseMs: number,
    private readonly recorder: Recorder,
    private readonly registers: RegisterClient,
    /** Returns the current profile, which can change while the call waits. */
    private readonly profile: () => WorkloadProfile,
  ) {}

  recordRequest(waitMs: number): void {
    this.recorder.add({ op: 'acquire', phase: 'invoke', ...this.#ref, waitMs });
  }

  recordFailure(error: unknown): void {
    const code = error instanceof Error && 'code' in error ? String(error.code) : String(error);
    this.recorder.add({ op: 'acquire', phase: 'fail', ...this.#ref, code });
  }

  /** Records the abort, and then aborts the call. */
  abort(controller: AbortController): void {
    this.recorder.add({ op: 'abort', ...this.#ref });
    controller.abort();
  }

  /** Records that the call reached the situation that its scenario is meant to test. */
  recordScenario(scenario: Scenario): void {
    this.recorder.add({ op: 'scenario', ...this.#ref, scenario });
  }

  /** Records the grant, which starts the caller's claim, and a later loss. */
  recordGrant(held: HeldLease): void {
    this.wasGranted = true;
    const token = held.token.toString();
    const { owner, permits } = held;
    this.recorder.add({ op: 'acquire', phase: 'ok', ...this.#ref, token, owner, permits, ...getBounds(held) });
    held.onLost((reason) => {
      if (reason !== 'forced') {
        this.recorder.add({ op: 'lost', ...this.#ref, reason, ...getBounds(held) });
        return;
      }
      // A session's deadline keeps moving, so a revoked hold is kept for one lease. The time is read slightly late here.
      const deadline = Math.min(held.deadline(), toSharedTime(performance.now()) + 0.9 * this.leaseMs);
      this.recorder.add({ op: 'revoked', ...this.#ref, token, deadline });
    });
  }

  /** Whether the workload still has the scenario, which ends with the last injection. */
  isScenarioActive(scenario: Scenario): boolean {
    return this.profile().scenarios.includes(scenario);
  }

  /** Reads both registers, waits, and writes them back incremented, like a service that trusts its lock. */
  async work(held: HeldLease): Promise<void> {
    const token = held.token.toString();
    const plain = await this.registers.send({ key: this.key, register: 'plain' });
    const fenced = await this.registers.send({ key: this.key, register: 'fenced', token });
    const isLong = this.random() < this.profile().longWorkRatio;
    await sleep(this.random() * (isLong ? MAX_LONG_WORK_LEASES * this.leaseMs : MAX_WORK_MS));
    this.checkHeld(held);
    if ('value' in plain) await this.#write('plain', plain.value + 1);
    if ('value' in fenced) await this.#write('fenced', fenced.value + 1, token);
  }

  /** The work of a shared holder, which only reads. */
  async read(held: HeldLease): Promise<void> {
    await this.registers.send({ key: this.key, register: 'plain' });
    await sleep(this.random() * MAX_WORK_MS);
    this.checkHeld(held);
  }

  /** Calls `assertHeld()` and records the result. */
  checkHeld(held: HeldLease): void {
    // Read the time first: if the process is paused after the check, the result was still correct at this time.
    const calledAt = toSharedTime(performance.now());
    const isHeld = held.isHeld();
    this.recorder.add({ op: 'assert', ...this.#ref, held: isHeld, calledAt, ...getBounds(held) });
  }

  /** Ends the caller's claim. Call it just before the release, so that the next grant does not count as an overlap. */
  recordRelease(held: HeldLease): void {
    this.recorder.add({ op: 'release', phase: 'invoke', ...this.#ref, ...getBounds(held) });
  }

  async release(held: HeldLease): Promise<boolean | undefined> {
    this.recordRelease(held);
    try {
      const released = await held.release();
      this.recorder.add({ op: 'release', phase: 'ok', ...this.#ref, released });
      return released;
    } catch (error) {
      const code = error instanceof Error && 'code' in error ? String(error.code) : String(error);
      this.recorder.add({ op: 'release', phase: 'fail', ...this.#ref, code });
      return undefined;
    }
  }

  /** Records incorrect behaviour of the library, which fails the run. */
  reportViolation(description: string): void {
    this.recorder.add({ op: 'unexpected', description: `${this.id}: ${description}` });
  }

  get #ref(): { readonly call: string; readonly key: string } {
    return { call: this.id, key: this.key };
  }

  async #write(register: RegisterKind, value: number, token?: string): Promise<void> {
    await this.registers.send({ key: this.key, register, value, token });
  }
}

function getBounds(held: HeldLease): LeaseBounds {
  return { deadline: held.deadline(), safeUntil: held.safeUntil() };
}
