import { hostname } from 'node:os';
import { Transport, type TransportSettings } from './transport.js';
import { CODES, type SessionIdentity } from './raw-client.js';
import { isKeeperError, KeeperError } from './keeper-error.js';
import { type DeletionListener, DeletionWatches } from './watches.js';
import {
  type Acl,
  type Reply,
  encodeBytes,
  encodeBoolean,
  encodeInt,
  type CreateMode,
  encodeCreateBody,
  NODE_DELETED,
  encodeRequest,
  type Stat,
} from './wire.js';

export interface ConnectionSettings extends TransportSettings {
  /** The ACL of every znode that this connection creates. */
  readonly acl: Acl;
}

export interface CreatedNode {
  readonly path: string;
  /** The ID of the transaction that created the znode. */
  readonly czxid: bigint;
}

export interface FoundNode extends CreatedNode, Stat {}

/** The data of a znode, decoded as UTF-8, together with its stat. */
export interface NodeData extends Stat {
  readonly text: string;
}

const EMPTY = Buffer.alloc(0);
/**
 * The data of ephemeral znodes. It shows operators which process created a znode, as Curator does with its IP address.
 */
const HOST_AND_PID = Buffer.from(`${hostname()} ${String(process.pid)}`);
const ANY_VERSION = encodeInt(-1);
const SET_EMPTY_BODY = Buffer.concat([encodeBytes(EMPTY), ANY_VERSION]);
const WATCHED = encodeBoolean(true);
const UNWATCHED = encodeBoolean(false);

const noop = (): void => undefined;

/**
 * The ZooKeeper operations that locks need, on one connection to one server. A failed operation rejects with a
 * {@link KeeperError}.
 */
export class Connection {
  readonly #transport: Transport;
  readonly #acl: Acl;
  readonly #createBodies: Readonly<Record<CreateMode, Buffer>>;
  readonly #watches = new DeletionWatches((path) => this.#setWatch(path));

  constructor({ acl, onEnded, ...settings }: ConnectionSettings, identity?: SessionIdentity) {
    this.#acl = acl;
    this.#createBodies = {
      PERSISTENT: encodeCreateBody(EMPTY, acl, 'PERSISTENT'),
      CONTAINER: encodeCreateBody(EMPTY, acl, 'CONTAINER'),
      EPHEMERAL: encodeCreateBody(HOST_AND_PID, acl, 'EPHEMERAL'),
      EPHEMERAL_SEQUENTIAL: encodeCreateBody(HOST_AND_PID, acl, 'EPHEMERAL_SEQUENTIAL'),
    };

    const handleEnd = (reason: KeeperError): void => {
      this.#watches.end(reason);
      onEnded?.(reason);
    };

    this.#transport = new Transport({ ...settings, onEnded: handleEnd }, identity, (notification) => {
      const { kind, path } = notification.readEvent();
      this.#watches.handleEvent(path, kind === NODE_DELETED);
    });
  }

  get identity(): SessionIdentity {
    return this.#transport.identity;
  }

  /** The session timeout that the server negotiated, in ms. */
  get sessionMs(): number {
    return this.#transport.sessionMs;
  }

  get isOpen(): boolean {
    return this.#transport.endReason === undefined;
  }

  /** Resolves when the handshake is complete. Send no request before that: it might run under a different identity. */
  waitUntilOpen(timeoutMs: number): Promise<void> {
    return this.#transport.waitUntilOpen(timeoutMs);
  }

  /** Awaits `operation`, and ends the connection with `timeoutMessage` if that takes longer than `timeoutMs`. */
  withTimeout<T>(timeoutMs: number, operation: Promise<T>, timeoutMessage: string): Promise<T> {
    return this.#transport.withTimeout(timeoutMs, operation, timeoutMessage);
  }

  create(path: string, mode: CreateMode): Promise<CreatedNode> {
    const operation = mode === 'CONTAINER' ? 'createContainer' : 'create';
    return this.#transport.write(encodeRequest(operation, path, this.#createBodies[mode]), parseCreatedNode);
  }

  remove(path: string): Promise<void> {
    return this.#transport.write(encodeRequest('remove', path, ANY_VERSION), noop);
  }

  /** Sets the znode's data to empty. Use it when a write is needed but the data does not matter. */
  touch(path: string): Promise<Stat> {
    return this.#transport.write(encodeRequest('setData', path, SET_EMPTY_BODY), parseStat);
  }

  /** Sets the znode's data if it still has `version`. Without `version`, creates a persistent znode with that data. */
  put(path: string, text: string, version?: number): Promise<void> {
    const message =
      version === undefined
        ? encodeRequest('create', path, encodeCreateBody(Buffer.from(text), this.#acl, 'PERSISTENT'))
        : encodeRequest('setData', path, Buffer.concat([encodeBytes(text), encodeInt(version)]));
    return this.#transport.write(message, noop);
  }

  read(path: string): Promise<NodeData | undefined> {
    const parseData = (reply: Reply): NodeData => ({ text: reply.readString(), ...reply.readStat() });
    return ignoreNoNode(this.#transport.read(encodeRequest('getData', path, UNWATCHED), parseData));
  }

  getChildren(path: string): Promise<string[]> {
    return this.#transport.read(encodeRequest('getChildren', path, UNWATCHED), (reply) => reply.readStrings());
  }

  /**
   * Makes the server catch up with the leader, so that later reads on this connection are at least as recent as this
   * call.
   */
  sync(path: string): Promise<void> {
    return this.#transport.read(encodeRequest('sync', path), noop);
  }

  stat(path: string): Promise<FoundNode | undefined> {
    const parseNode = (reply: Reply): FoundNode => ({ path, ...reply.readStat() });
    return ignoreNoNode(this.#transport.read(encodeRequest('exists', path, UNWATCHED), parseNode));
  }

  /**
   * Calls `listener` once, when the znode no longer exists or the watch fails.
   *
   * @returns a function that removes the listener
   */
  watchDeletion(path: string, listener: DeletionListener): () => void {
    const { endReason } = this.#transport;
    if (!endReason) return this.#watches.add(path, listener);
    listener(endReason);
    return noop;
  }

  /**
   * Closes the session, which deletes its ephemeral znodes. The connection ends even if the server does not confirm in
   * time.
   */
  async closeSession(timeoutMs: number): Promise<void> {
    const closing = this.#transport.write(encodeRequest('closeSession'), noop);

    try {
      await this.withTimeout(timeoutMs, closing, 'The server did not confirm in time that the session was closed.');
    } finally {
      this.end(new KeeperError(CODES.connectionLoss, 'The session was closed.'));
    }
  }

  end(reason: KeeperError): void {
    this.#transport.end(reason);
  }

  /**
   * Sets the watch with `getData`. `exists` would also set a watch on a znode that is already deleted, and that watch
   * would never fire.
   */
  async #setWatch(path: string): Promise<boolean> {
    const exists = await ignoreNoNode(this.#transport.read(encodeRequest('getData', path, WATCHED), () => true));
    return exists ?? false;
  }
}

/** Resolves with `undefined` if the request fails because the znode does not exist. */
async function ignoreNoNode<T>(request: Promise<T>): Promise<T | undefined> {
  try {
    return await request;
  } catch (error) {
    if (isKeeperError(error, 'noNode')) return undefined;
    throw error;
  }
}

function parseStat(reply: Reply): Stat {
  return reply.readStat();
}

function parseCreatedNode(reply: Reply): CreatedNode {
  return { path: reply.readString(), czxid: reply.zxid };
}
