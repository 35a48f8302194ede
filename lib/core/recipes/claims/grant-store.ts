import { randomUUID } from 'node:crypto';
import { LockBackendError } from '../../contract/errors.js';
import type { MarkStore } from '../../contract/marks.js';

/** The content of a mark: the most recent grant of a key. */
export interface Grant {
  readonly token: number;
  /** The expiry time by the backend's clock, in ms since the epoch. 0 after a release. */
  readonly endsAt: number;
  /** The owner, encoded as printable ASCII without spaces. */
  readonly owner: string;
}

/** The state of a mark, as it was read. */
export interface GrantSnapshot {
  /** The grant, unless it has expired or was released. */
  readonly active: Grant | undefined;
  /** The most recent grant, if it has expired without a release. */
  readonly expired?: Grant | undefined;
  /** The token of the most recent grant, or 0. */
  readonly lastToken: number;
  /** The backend's time, in ms since the epoch. */
  readonly now: number;
}

/** The result of an operation, and the grant that must be written for that result to be true. */
export interface Decision<T> {
  readonly result: T;
  readonly write?: Grant;
}

/**
 * How long a mark is kept after its grant ends. Fencing tokens keep increasing if the backend's clock is set back by
 * less than this.
 */
const RETENTION_MS = 24 * 60 * 60 * 1000;

/**
 * A compare-and-set only fails when another write succeeded, so this many failures in a row are not expected in
 * practice.
 */
const MAX_ATTEMPTS = 100;

/**
 * Stores locks that belong to a named owner, with one mark (a compare-and-set record) per key. It keeps no state in the
 * process. Claims and the store for `@nestjs/locks` are built on it.
 */
export class GrantStore {
  constructor(private readonly marks: MarkStore) {}

  async read(markKey: string): Promise<GrantSnapshot> {
    const { text, now } = await this.marks.read(markKey);
    return parseSnapshot(markKey, text, now);
  }

  /**
   * Reads the mark and writes what `decide` returns, until a write succeeds. A write that is reported as failed may have
   * been applied and then overwritten, so `decide` can see the consequences of its own earlier decision.
   *
   * @param decide also receives how often the mark was seen to change since the first attempt
   * @returns `undefined` if all attempts fail
   */
  async update<T>(
    markKey: string,
    decide: (snapshot: GrantSnapshot, changeCount: number) => Decision<T>,
  ): Promise<T | undefined> {
    const seenTexts = new Set<string | undefined>();

    for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
      const { text, now } = await this.marks.read(markKey);
      seenTexts.add(text);
      const { result, write } = decide(parseSnapshot(markKey, text, now), seenTexts.size - 1);
      if (!write) return result;
      const keepMs = Math.ceil(Math.max(0, write.endsAt - now)) + RETENTION_MS;
      if (await this.marks.replace(markKey, text, formatGrant(write), keepMs)) return result;
    }

    return undefined;
  }

  /** @returns whether the owner held the key (with `ifToken`, if given), or `undefined` if all attempts fail */
  release(markKey: string, owner: string, ifToken?: bigint): Promise<boolean | undefined> {
    let own: Grant | undefined;
    return this.update(markKey, ({ active, expired, lastToken, now }) => {
      // `own` is the grant that an earlier attempt has tried to end. That write may have been applied, and then
      // overwritten by the next holder, possibly with the same owner. The newer grant must stay. If it exists before
      // `own` would have expired, `own` was ended.
      if (own && lastToken > own.token) return { result: now < own.endsAt };
      // An expired grant is overwritten too. Otherwise a renewal that read it in time could still bring it back.
      const grant = active ?? expired;
      if (grant?.owner !== owner) return { result: false };
      if (ifToken !== undefined && BigInt(grant.token) !== ifToken) return { result: false };
      own = grant;
      return { result: grant === active, write: { ...grant, endsAt: 0 } };
    });
  }
}

/** Returns the fencing token for a new grant. It follows the clock, so it also increases after the mark has expired. */
export function getNextToken({ lastToken, now }: GrantSnapshot): number {
  return Math.max(lastToken + 1, Math.floor(now * 1000));
}

/** The UUID makes each text unique. The backend treats two writes with the same text as a retry of one write. */
function formatGrant({ token, endsAt, owner }: Grant): string {
  return [token, endsAt, randomUUID(), owner].join(' ');
}

function parseSnapshot(key: string, text: string | undefined, now: number): GrantSnapshot {
  if (text === undefined) return { active: undefined, lastToken: 0, now };
  const [, token, endsAt, owner] = /^(\d+) (\d+(?:\.\d+)?) \S+ (\S+)$/.exec(text) ?? [];

  if (owner === undefined) {
    const message = 'The stored record of this key is invalid, or comes from a newer release. It was left unchanged.';
    throw new LockBackendError(message, { key, outcome: 'not-applied' });
  }

  const grant = { token: Number(token), endsAt: Number(endsAt), owner };
  if (now < grant.endsAt) return { active: grant, lastToken: grant.token, now };
  return { active: undefined, expired: grant.endsAt > 0 ? grant : undefined, lastToken: grant.token, now };
}
