import { setTimeout as sleep } from 'node:timers/promises';
import type { Bounded, RegisterKind } from '../history/event.js';
import { type Recorder, sharedMs } from '../history/recorder.js';
import type { Held } from '../client/held.js';
import type { RemoteBank } from './remote-bank.js';
import type { Habit, Manner } from './task.js';

/** How long clients think, at most, between what they read and what they write; some of them beyond a lease or two. */
const USUAL_THOUGHT_MS = 30;
const LONG_THOUGHT_LEASES = 2;

/** One attempt to hold a key, from its asking on, and its part in the history. */
export class Call {
  wasGranted = false;

  constructor(
    readonly key: string,
    readonly id: string,
    readonly random: () => number,
    private readonly leaseMs: number,
    private readonly recorder: Recorder,
    private readonly bank: RemoteBank,
    /** Of this moment: whoever waits may be told to be brief. */
    private readonly manner: () => Manner,
  ) {}

  asked(waitMs: number): void {
    this.recorder.add({ op: 'acquire', phase: 'invoke', ...this.#me, waitMs });
  }

  refused(error: unknown): void {
    const code = error instanceof Error && 'code' in error ? String(error.code) : String(error);
    this.recorder.add({ op: 'acquire', phase: 'fail', ...this.#me, code });
  }

  /** Its caller hangs up. */
  hangsUp(hangUp: AbortController): void {
    this.recorder.add({ op: 'abort', ...this.#me });
    hangUp.abort();
  }

  /** What was to be shown has been. */
  did(habit: Habit): void {
    this.recorder.add({ op: 'habit', ...this.#me, habit });
  }

  /** From now on the key is relied upon. */
  granted(held: Held): void {
    this.wasGranted = true;
    const token = held.token.toString();
    const { owner, permits } = held;
    this.recorder.add({ op: 'acquire', phase: 'ok', ...this.#me, token, owner, permits, ...boundsOf(held) });
    held.onLost((reason) => {
      this.recorder.add({ op: 'lost', ...this.#me, reason, ...boundsOf(held) });
    });
  }

  /** Reads both registers, thinks, and writes each one higher, as a service does that trusts its lock. */
  async work(held: Held): Promise<void> {
    const token = held.token.toString();
    const plain = await this.bank.ask({ key: this.key, register: 'plain' });
    const fenced = await this.bank.ask({ key: this.key, register: 'fenced', token });
    const isLong = this.random() < this.manner().longThoughts;
    await sleep(this.random() * (isLong ? LONG_THOUGHT_LEASES * this.leaseMs : USUAL_THOUGHT_MS));
    this.ask(held);
    if ('value' in plain) await this.#write('plain', plain.value + 1);
    if ('value' in fenced) await this.#write('fenced', fenced.value + 1, token);
  }

  /** What others may do at the same time. */
  async read(held: Held): Promise<void> {
    await this.bank.ask({ key: this.key, register: 'plain' });
    await sleep(this.random() * USUAL_THOUGHT_MS);
    this.ask(held);
  }

  /** Whether the library says that the key is held. */
  ask(held: Held): void {
    // Before it is asked: whoever is stopped afterwards was told the truth of that time.
    const askedAt = sharedMs(performance.now());
    const isHeld = held.isHeld();
    this.recorder.add({ op: 'assert', ...this.#me, held: isHeld, askedAt, ...boundsOf(held) });
  }

  /** Just before the release: whoever is granted the key afterwards does not overlap. */
  over(held: Held): void {
    this.recorder.add({ op: 'release', phase: 'invoke', ...this.#me, ...boundsOf(held) });
  }

  async release(held: Held): Promise<boolean | undefined> {
    this.over(held);
    try {
      const released = await held.release();
      this.recorder.add({ op: 'release', phase: 'ok', ...this.#me, released });
      return released;
    } catch (error) {
      const code = error instanceof Error && 'code' in error ? String(error.code) : String(error);
      this.recorder.add({ op: 'release', phase: 'fail', ...this.#me, code });
      return undefined;
    }
  }

  /** For what must not be: it is held against the library. */
  complain(what: string): void {
    this.recorder.add({ op: 'trouble', what: `${this.id}: ${what}` });
  }

  get #me(): { readonly call: string; readonly key: string } {
    return { call: this.id, key: this.key };
  }

  async #write(register: RegisterKind, value: number, token?: string): Promise<void> {
    await this.bank.ask({ key: this.key, register, value, token });
  }
}

function boundsOf(held: Held): Bounded {
  return { deadline: held.deadline(), safeUntil: held.safeUntil() };
}
