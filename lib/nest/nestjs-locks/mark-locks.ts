import { createHash, randomUUID } from 'node:crypto';
import { parseDuration } from '../../core/contract/duration.js';
import { toStoreKey } from '../../core/contract/key.js';
import type { MarkStore } from '../../core/contract/marks.js';

/** The result of an acquire attempt, in the format that `@nestjs/locks` expects. */
export type Acquired =
  | {
      /** The caller now holds the lock. */
      readonly acquired: true;
      /** The fencing token of this grant. */
      readonly fencingToken: number;
    }
  | {
      /** Another owner holds the lock. */
      readonly acquired: false;
    };

/** The content of a key's mark: the most recent grant. */
interface Grant {
  readonly token: number;
  /** The expiry time by the backend's clock, in ms since the epoch. 0 after a release. */
  readonly endsAt: number;
  /** Makes the text of each call unique. The backend treats two writes with the same text as a retry of one write. */
  readonly nonce: string;
  readonly owner: string;
}

type GrantUpdate = (last: Grant | undefined, now: number) => Grant | undefined;

/**
 * How long a mark is kept after the lock ends. Fencing tokens keep increasing if the backend's clock is set back by
 * less than this.
 */
const RETENTION_MS = 24 * 60 * 60 * 1000;

/**
 * A compare-and-set only fails when another write succeeded, so this many failures in a row are not expected in
 * practice.
 */
const MAX_ATTEMPTS = 100;

/**
 * Implements the locks of `@nestjs/locks` with one mark (a compare-and-set record) per key. It keeps no state in the
 * process.
 */
export class MarkLocks {
  constructor(
    private readonly marks: MarkStore,
    private readonly namespace: string,
  ) {}

  /** Reads a mark, to find out whether the backend can store these locks. */
  async check(): Promise<void> {
    await this.marks.read(toStoreKey(this.namespace, '@nestjs/locks:check'));
  }

  /** Acquires the key for `ttl` ms if it is free. Not reentrant: it also fails for the current holder. */
  async acquire(key: string, owner: string, ttl: number): Promise<Acquired> {
    const ttlMs = parseDuration('ttl', ttl, { min: 1 });
    const ownGrant = { nonce: randomUUID(), owner: hash(owner) };
    const grant = await this.#updateGrant(key, (last, now) => {
      if (last && now < last.endsAt) return undefined;
      const token = Math.max((last?.token ?? 0) + 1, Math.floor(now * 1000));
      return { ...ownGrant, token, endsAt: now + ttlMs };
    });
    return grant ? { acquired: true, fencingToken: grant.token } : { acquired: false };
  }

  /** @returns `false` if the owner no longer holds the key */
  async renew(key: string, owner: string, ttl: number): Promise<boolean> {
    const ttlMs = parseDuration('ttl', ttl, { min: 1 });
    const ownerHash = hash(owner);
    const renewed = await this.#updateGrant(key, (last, now) => {
      const own = getActiveGrant(ownerHash, last, now);
      return own && { ...own, endsAt: now + ttlMs };
    });
    return renewed !== undefined;
  }

  /** @returns `false` if the owner no longer held the key */
  async release(key: string, owner: string): Promise<boolean> {
    const nonce = randomUUID();
    const ownerHash = hash(owner);
    let ownGrant: Grant | undefined;
    let wasReleased = false;
    const released = await this.#updateGrant(key, (last, now) => {
      // The write may have been applied and then overwritten by the next holder, possibly with the same owner, before
      // its result arrived. A newer grant before this one expires proves that the release succeeded.
      if (ownGrant && last && last.token > ownGrant.token) {
        wasReleased = now < ownGrant.endsAt;
        return undefined;
      }
      ownGrant = getActiveGrant(ownerHash, last, now);
      return ownGrant && { ...ownGrant, nonce, endsAt: 0 };
    });
    return released !== undefined || wasReleased;
  }

  /**
   * Updates the mark with compare-and-set. Returns the new grant, or `undefined` if `update` declines or all attempts
   * fail.
   */
  async #updateGrant(key: string, update: GrantUpdate): Promise<Grant | undefined> {
    const name = toMarkKey(this.namespace, key);
    for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
      const { text, now } = await this.marks.read(name);
      const next = update(text === undefined ? undefined : parseGrant(text), now);
      if (!next) return undefined;
      const keepMs = Math.ceil(Math.max(0, next.endsAt - now)) + RETENTION_MS;
      if (await this.marks.replace(name, text, formatGrant(next), keepMs)) return next;
    }
    return undefined;
  }
}

/** Returns the grant if it belongs to this owner and has not expired. */
function getActiveGrant(owner: string, last: Grant | undefined, now: number): Grant | undefined {
  return last?.owner === owner && now < last.endsAt ? last : undefined;
}

/** The prefix keeps these marks apart from other keys. A key that is not valid for backends is replaced by its hash. */
function toMarkKey(namespace: string, key: string): string {
  try {
    return toStoreKey(namespace, `@nestjs/locks:${key}`);
  } catch {
    return toStoreKey(namespace, `@nestjs/locks#${hash(key)}`);
  }
}

/** Hashes the UTF-16 encoding, because UTF-8 would map different lone surrogates to the same bytes. */
function hash(text: string): string {
  return createHash('sha256').update(text, 'utf16le').digest('base64url');
}

function formatGrant({ token, endsAt, nonce, owner }: Grant): string {
  return [token, endsAt, nonce, owner].join(' ');
}

function parseGrant(text: string): Grant {
  const [token, endsAt, nonce = '', owner = ''] = text.split(' ');
  return { token: Number(token), endsAt: Number(endsAt), nonce, owner };
}
