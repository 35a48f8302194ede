import { createHash, randomUUID } from 'node:crypto';
import { parseDuration } from '../../core/contract/duration.js';
import { toStoreKey } from '../../core/contract/key.js';
import type { MarkStore } from '../../core/contract/marks.js';

/** What `@nestjs/locks` is told when it asks for a key. */
export type Acquired = { readonly acquired: true; readonly fencingToken: number } | { readonly acquired: false };

/** What stands in the mark of a key: its last holder. */
interface Grant {
  readonly token: number;
  /** By the store's clock, in ms since 1970; 0 when the holder has given the key back. */
  readonly endsAt: number;
  /** Of the call that wrote it: a store takes two calls with the same text for one that was repeated. */
  readonly nonce: string;
  readonly owner: string;
}

type Change = (last: Grant | undefined, now: number) => Grant | undefined;

/** A key that is free is remembered for so long: its tokens keep growing when the store's clock is set back by less. */
const REMEMBERED_MS = 24 * 60 * 60 * 1000;

/** Whoever fails has met somebody who did not: so many who are faster, one after another, do not come. */
const MOST_TRIES = 100;

/** The locks that `@nestjs/locks` asks a store for. All that is known of them is in the store. */
export class MarkLocks {
  constructor(
    private readonly marks: MarkStore,
    private readonly namespace: string,
  ) {}

  /** Takes a key that is free; also its holder is refused. `ttl` is in ms. */
  async acquire(key: string, owner: string, ttl: number): Promise<Acquired> {
    const ttlMs = parseDuration('ttl', ttl, { min: 1 });
    const mine = { nonce: randomUUID(), owner: digestOf(owner) };
    const grant = await this.#change(key, (last, now) => {
      if (last && now < last.endsAt) return undefined;
      const token = Math.max((last?.token ?? 0) + 1, Math.floor(now * 1000));
      return { ...mine, token, endsAt: now + ttlMs };
    });
    return grant ? { acquired: true, fencingToken: grant.token } : { acquired: false };
  }

  /** @returns `false` when the owner does not hold the key any more */
  async renew(key: string, owner: string, ttl: number): Promise<boolean> {
    const ttlMs = parseDuration('ttl', ttl, { min: 1 });
    const digest = digestOf(owner);
    const renewed = await this.#change(key, (last, now) => {
      const own = ownOf(digest, last, now);
      return own && { ...own, endsAt: now + ttlMs };
    });
    return renewed !== undefined;
  }

  /** @returns `false` when the owner did not hold the key any more */
  async release(key: string, owner: string): Promise<boolean> {
    const nonce = randomUUID();
    const digest = digestOf(owner);
    let mine: Grant | undefined;
    let isTaken = false;
    const released = await this.#change(key, (last, now) => {
      // The next holder, perhaps of the same owner, may be there before the store answers us. During our lease it cannot have come
      // without our release.
      if (mine && last && last.token > mine.token) {
        isTaken = now < mine.endsAt;
        return undefined;
      }
      mine = ownOf(digest, last, now);
      return mine && { ...mine, nonce, endsAt: 0 };
    });
    return released !== undefined || isTaken;
  }

  /** Answers what now stands there, or nothing where `change` wants no change. */
  async #change(key: string, change: Change): Promise<Grant | undefined> {
    const name = markKeyOf(this.namespace, key);
    for (let tries = 0; tries < MOST_TRIES; tries++) {
      const { text, now } = await this.marks.read(name);
      const next = change(text === undefined ? undefined : parse(text), now);
      if (!next) return undefined;
      const keepMs = Math.ceil(Math.max(0, next.endsAt - now)) + REMEMBERED_MS;
      if (await this.marks.replace(name, text, format(next), keepMs)) return next;
    }
    return undefined;
  }
}

/** The grant, if it is this owner's and has not ended. */
function ownOf(owner: string, last: Grant | undefined, now: number): Grant | undefined {
  return last?.owner === owner && now < last.endsAt ? last : undefined;
}

/** Neither `@Locked` nor a namespace makes such names. A key that stores do not take as it is gets the name of its digest. */
function markKeyOf(namespace: string, key: string): string {
  try {
    return toStoreKey(namespace, `@nestjs/locks:${key}`);
  } catch {
    return toStoreKey(namespace, `@nestjs/locks#${digestOf(key)}`);
  }
}

/** Of UTF-16, in which also halves of characters differ. */
function digestOf(text: string): string {
  return createHash('sha256').update(text, 'utf16le').digest('base64url');
}

function format({ token, endsAt, nonce, owner }: Grant): string {
  return [token, endsAt, nonce, owner].join(' ');
}

function parse(text: string): Grant {
  const [token, endsAt, nonce = '', owner = ''] = text.split(' ');
  return { token: Number(token), endsAt: Number(endsAt), nonce, owner };
}
