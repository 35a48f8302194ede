/*
 * Writes revoke commands to one slot, which is the record that stores the heartbeat of the holder's process. Concurrent
 * commands share a write, so they do not conflict with each other. A command that does not fit into the slot waits
 * until the holder has read the earlier ones.
 */

import { LockBackendError } from '../../contract/errors.js';
import type { Clock } from '../../time/clock.js';
import { exponentialDelay, jittered, sleep } from '../../time/retry.js';
import { toAsciiJson } from '../../util/record-text.js';
import { isSameGrant } from '../holder-id.js';
import {
  getRecordTtlMs,
  HEARTBEAT_INTERVAL_MS,
  type HeartbeatRecord,
  type RevokeCommand,
  SILENT_AFTER_MS,
} from './heartbeat-record.js';
import type { HeartbeatSlots, StoredHeartbeat } from './heartbeat-slots.js';
import { addCommand, addShortenedCommand, getCommands, isRevoked } from './revoke-command.js';

/** The pauses after a conflict, or while the slot is full. They grow, because many processes may compete for the slot. */
const RETRY_DELAY_MS = { first: 50, max: 2_000 };
/** The holder changes its slot once per heartbeat, so more conflicts mean that a round trip takes about that long. */
const MAX_CONFLICTS = 10;

interface Request extends RevokeCommand {
  /** The ID of the holder's Locker. */
  readonly locker: string;
  resolve(isSent: boolean): void;
  reject(error: unknown): void;
}

export class CommandSender {
  readonly #requests = new Set<Request>();
  #isSending = false;

  constructor(
    private readonly slots: HeartbeatSlots,
    private readonly clock: Clock,
    private readonly slot: number,
    private readonly maxLength: number,
  ) {}

  /** @returns `false` if the holder stopped reporting the grant before the command could be written */
  send(locker: string, command: RevokeCommand): Promise<boolean> {
    return new Promise((resolve, reject) => {
      this.#requests.add({ ...command, locker, resolve, reject });
      if (!this.#isSending) void this.#sendAll();
    });
  }

  async #sendAll(): Promise<void> {
    this.#isSending = true;
    let conflicts = 0;
    let retries = 0;

    try {
      while (this.#requests.size > 0) {
        const requests = [...this.#requests];
        const { heartbeat } = await this.slots.read(this.slot);
        const unsent = requests.filter((request) => !this.#settleIfNeedless(request, heartbeat?.record));
        if (!heartbeat || unsent.length === 0) continue;

        if (await this.#write(heartbeat, unsent)) {
          conflicts = 0;
          retries = 0;
          continue;
        }

        // While other commands get through, the slot is only busy.
        conflicts = getCommands(heartbeat.record).length > 0 ? 0 : conflicts + 1;
        if (conflicts >= MAX_CONFLICTS) throw createConflictError();
        const delayMs = exponentialDelay(retries++, RETRY_DELAY_MS.first, RETRY_DELAY_MS.max);
        await sleep(jittered(delayMs), { clock: this.clock, keepAlive: true });
      }
    } catch (error) {
      for (const request of this.#requests) request.reject(error);
      this.#requests.clear();
    } finally {
      this.#isSending = false;
    }
  }

  /** Settles a request whose grant is no longer reported, or already has a command. */
  #settleIfNeedless(request: Request, record: HeartbeatRecord | undefined): boolean {
    // With pages, the slot lists only some of the grants, so the grant is assumed to exist. If it has ended, the
    // holder declines the command.
    const mayBeReported =
      record?.locker === request.locker &&
      (record.pages !== undefined || record.holders.some(({ id }) => isSameGrant(id, request.id)));
    if (mayBeReported && !isRevoked(record, request.id)) return false;

    this.#requests.delete(request);
    request.resolve(mayBeReported);
    return true;
  }

  /** Writes as many commands as fit. Returns `false` after a conflict, or if the holder must read others first. */
  async #write({ text, record: stored, readAt }: StoredHeartbeat, requests: readonly Request[]): Promise<boolean> {
    const isSilent = readAt - stored.at > SILENT_AFTER_MS;
    // Let the holder write first. A stream of commands would make every heartbeat conflict, so that no command would be
    // confirmed.
    const isHeartbeatDue = !isSilent && readAt - stored.at > HEARTBEAT_INTERVAL_MS;
    if (isHeartbeatDue && getCommands(stored).length > 0) return false;

    const added: Request[] = [];
    let record = stored;

    for (const request of requests) {
      const canWaitForRoom = !isSilent && getCommands(record).length > 0;
      const next = isRevoked(record, request.id)
        ? record
        : (addCommand(record, request, this.maxLength) ??
          (canWaitForRoom ? undefined : addShortenedCommand(record, request, this.maxLength)));
      if (!next && !canWaitForRoom && added.length === 0) throw createNoRoomError();
      if (!next) break;

      record = next;
      added.push(request);
    }

    if (added.length === 0) return false;
    if (!(await this.slots.write(this.slot, text, toAsciiJson(record), getRecordTtlMs(record)))) return false;

    for (const request of added) {
      this.#requests.delete(request);
      request.resolve(true);
    }

    return true;
  }
}

function createConflictError(): LockBackendError {
  return new LockBackendError("The revoke command kept conflicting with the holder's heartbeats. Try again.", {
    outcome: 'unknown',
    transient: true,
  });
}

function createNoRoomError(): LockBackendError {
  return new LockBackendError(
    "The holder's heartbeat has no room for another revoke command, because the holder has not read the earlier ones. Its leases end on their own unless it resumes.",
    { outcome: 'not-applied' },
  );
}
