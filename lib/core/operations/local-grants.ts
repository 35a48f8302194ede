/*
 * Gives the grants of one Locker their IDs, and revokes them on request.
 *
 * A command ends only the leases that were listed with its ID (see `holder-id.ts`). The readers of a grant share a hold,
 * which a revocation stops renewing, so they can only lose it together. If a newer reader has joined, the command is
 * therefore declined. That cannot protect a hung reader for long, because no reader joins once a writer waits.
 *
 * A grant that stops at once disappears from the heartbeat just like one that has finished by itself. The next
 * heartbeats therefore name the commands that were declined.
 */

import type { HeldLease } from '../lease/held-lease.js';
import type { Clock } from '../time/clock.js';
import type { DeclineCause, DeclinedCommand, RevokeCommand } from './heartbeat/heartbeat-record.js';
import { parseHolderId } from './holder-id.js';

/** How long the result of a command is kept. Its sender looks for it ten times a second. */
const RESULT_TTL_MS = 5_000;

/** The leases of one grant, oldest first. Only the readers of a read lock share a grant. */
export type Grant = readonly [HeldLease, ...HeldLease[]];

/** The longest time until the revoked grant stops blocking its key, or else why nothing was revoked. */
export type CommandResult = number | DeclineCause;

export class LocalGrants {
  readonly #grantIds = new WeakMap<object, string>();
  readonly #readerNumbers = new WeakMap<HeldLease, number>();
  /** The results of the recent commands from other processes, by ID, oldest first. */
  readonly #results = new Map<string, { readonly result: CommandResult; readonly until: number }>();
  #grantCount = 0;
  #readerCount = 0;

  constructor(
    private readonly lockerId: string,
    private readonly clock: Clock,
    private readonly getLeases: () => readonly HeldLease[],
  ) {}

  /** Returns the grants, oldest first. */
  list(): Grant[] {
    const grants = new Map<object, [HeldLease, ...HeldLease[]]>();

    for (const lease of this.getLeases().toSorted((a, b) => a.grantedAt - b.grantedAt)) {
      const grant = grants.get(lease.grant);
      if (grant) grant.push(lease);
      else grants.set(lease.grant, [lease]);
    }

    return [...grants.values()];
  }

  getId([{ grant }]: Grant): string {
    return this.#grantIds.getOrInsertComputed(
      grant,
      () => `${this.lockerId.slice(0, 8)}-${String(++this.#grantCount)}`,
    );
  }

  /** Numbers the readers that are listed for the first time, and returns the highest number in the grant. */
  numberReaders(grant: Grant): number {
    let highest = 0;

    for (const lease of grant) {
      const number = this.#readerNumbers.getOrInsertComputed(lease, () => ++this.#readerCount);
      highest = Math.max(highest, number);
    }

    return highest;
  }

  /** Executes a command of this Locker. */
  revoke(command: RevokeCommand): CommandResult {
    return this.#execute(command, this.#listById());
  }

  /** Executes the commands of other Lockers, and keeps their results for {@link getDeclined}. */
  revokeAll(commands: readonly RevokeCommand[]): void {
    if (commands.length === 0) return;
    const grants = this.#listById();
    const until = this.clock.mono() + RESULT_TTL_MS;

    for (const command of commands) {
      // A command is read again if the next heartbeat fails, and the grant that it has revoked may be gone by then.
      const earlier = this.#results.get(command.id)?.result;
      const result = typeof earlier === 'number' ? earlier : this.#execute(command, grants);
      this.#results.delete(command.id);
      this.#results.set(command.id, { result, until });
    }
  }

  /** Returns the recent commands that have changed nothing, newest first. */
  getDeclined(): DeclinedCommand[] | undefined {
    const now = this.clock.mono();
    const declined: DeclinedCommand[] = [];

    for (const [id, { result, until }] of this.#results) {
      if (until <= now) this.#results.delete(id);
      else if (typeof result === 'string') declined.push([id, result]);
    }

    return declined.length > 0 ? declined.reverse() : undefined;
  }

  #listById(): Map<string | undefined, Grant> {
    return new Map(this.list().map((grant) => [this.#grantIds.get(grant[0].grant), grant]));
  }

  #execute({ id, reason }: RevokeCommand, grants: ReadonlyMap<string | undefined, Grant>): CommandResult {
    const { grantId, lastReader = Infinity } = parseHolderId(id);
    const wasListed = (lease: HeldLease): boolean => (this.#readerNumbers.get(lease) ?? Infinity) <= lastReader;

    const grant = grants.get(grantId);
    if (!grant?.some(wasListed)) return 'ended';
    if (grant.some((lease) => lease.isLive && !wasListed(lease))) return 'newerReaders';

    for (const lease of grant) lease.revokeGracefully(reason);
    return Math.max(0, grant[0].heldUntil - this.clock.mono());
  }
}
