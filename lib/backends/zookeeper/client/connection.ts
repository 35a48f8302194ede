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
  /** Who may touch the nodes that are made here. */
  readonly acl: Acl;
}

export interface CreatedNode {
  readonly path: string;
  /** Id of the transaction that made the node. */
  readonly czxid: bigint;
}

export interface FoundNode extends CreatedNode, Stat {}

/** The data of a node. */
export interface NodeData extends Stat {
  readonly text: string;
}

const NOTHING = Buffer.alloc(0);
/** Who made a node, for whoever looks at it. Curator's own holders leave their address there. */
const ORIGIN = Buffer.from(`${hostname()} ${String(process.pid)}`);
const ANY_VERSION = encodeInt(-1);
const EMPTIED = Buffer.concat([encodeBytes(NOTHING), ANY_VERSION]);
const WATCHED = encodeBoolean(true);
const UNWATCHED = encodeBoolean(false);

const nothing = (): void => undefined;

/** What can be asked for over one connection to one server. All of it rejects with a {@link KeeperError}. */
export class Connection {
  readonly #exchange: Transport;
  readonly #access: Acl;
  readonly #nodes: Readonly<Record<CreateMode, Buffer>>;
  readonly #watches = new DeletionWatches((path) => this.#watch(path));

  constructor({ acl: access, onEnded, ...settings }: ConnectionSettings, identity?: SessionIdentity) {
    this.#access = access;
    this.#nodes = {
      PERSISTENT: encodeCreateBody(NOTHING, access, 'PERSISTENT'),
      CONTAINER: encodeCreateBody(NOTHING, access, 'CONTAINER'),
      EPHEMERAL: encodeCreateBody(ORIGIN, access, 'EPHEMERAL'),
      EPHEMERAL_SEQUENTIAL: encodeCreateBody(ORIGIN, access, 'EPHEMERAL_SEQUENTIAL'),
    };
    const ended = (why: KeeperError): void => {
      this.#watches.end(why);
      onEnded?.(why);
    };
    this.#exchange = new Transport({ ...settings, onEnded: ended }, identity, (notification) => {
      const { kind, path } = notification.readEvent();
      this.#watches.handleEvent(path, kind === NODE_DELETED);
    });
  }

  get identity(): SessionIdentity {
    return this.#exchange.identity;
  }

  /** What the server has made of the time-out that was asked for, in ms. */
  get sessionMs(): number {
    return this.#exchange.sessionMs;
  }

  get isOpen(): boolean {
    return this.#exchange.endReason === undefined;
  }

  /** Settles when the session is there. Who asks for anything before that may find it done under another identity. */
  waitUntilOpen(withinMs: number): Promise<void> {
    return this.#exchange.waitUntilOpen(withinMs);
  }

  /** Ends the connection when some of its work takes longer than that. */
  withTimeout<T>(ms: number, work: Promise<T>, silence: string): Promise<T> {
    return this.#exchange.withTimeout(ms, work, silence);
  }

  create(path: string, mode: CreateMode): Promise<CreatedNode> {
    const operation = mode === 'CONTAINER' ? 'createContainer' : 'create';
    return this.#exchange.write(encodeRequest(operation, path, this.#nodes[mode]), createdOf);
  }

  remove(path: string): Promise<void> {
    return this.#exchange.write(encodeRequest('remove', path, ANY_VERSION), nothing);
  }

  /** Empties it: a write. */
  touch(path: string): Promise<Stat> {
    return this.#exchange.write(encodeRequest('setData', path, EMPTIED), statOf);
  }

  /** Writes data, if nobody has since that version; without one it makes the node, which then stays. */
  put(path: string, text: string, version?: number): Promise<void> {
    const message =
      version === undefined
        ? encodeRequest('create', path, encodeCreateBody(Buffer.from(text), this.#access, 'PERSISTENT'))
        : encodeRequest('setData', path, Buffer.concat([encodeBytes(text), encodeInt(version)]));
    return this.#exchange.write(message, nothing);
  }

  read(path: string): Promise<NodeData | undefined> {
    const written = (answer: Reply): NodeData => ({ text: answer.readString(), ...answer.readStat() });
    return unlessMissing(this.#exchange.read(encodeRequest('getData', path, UNWATCHED), written));
  }

  getChildren(path: string): Promise<string[]> {
    return this.#exchange.read(encodeRequest('getChildren', path, UNWATCHED), (answer) => answer.readStrings());
  }

  /** What is read after it, on this connection, is not older than this call: a server may be behind its leader. */
  sync(path: string): Promise<void> {
    return this.#exchange.read(encodeRequest('sync', path), nothing);
  }

  stat(path: string): Promise<FoundNode | undefined> {
    const found = (answer: Reply): FoundNode => ({ path, ...answer.readStat() });
    return unlessMissing(this.#exchange.read(encodeRequest('exists', path, UNWATCHED), found));
  }

  /** @returns ends the wait */
  watchDeletion(path: string, onGone: DeletionListener): () => void {
    const { endReason: ended } = this.#exchange;
    if (!ended) return this.#watches.add(path, onGone);
    onGone(ended);
    return nothing;
  }

  /** Ends the session, with all that it has made, if the server hears of it in time. */
  async closeSession(withinMs: number): Promise<void> {
    const told = this.#exchange.write(encodeRequest('closeSession'), nothing);
    try {
      await this.withTimeout(withinMs, told, 'The server did not confirm the end of the session.');
    } finally {
      this.end(new KeeperError(CODES.connectionLoss, 'The session was closed.'));
    }
  }

  end(why: KeeperError): void {
    this.#exchange.end(why);
  }

  /** On its data: a watch on the existence of a node that is gone already would stay for ever. */
  async #watch(path: string): Promise<boolean> {
    const isThere = await unlessMissing(this.#exchange.read(encodeRequest('getData', path, WATCHED), () => true));
    return isThere ?? false;
  }
}

/** Nothing where there is no such node. */
async function unlessMissing<T>(asking: Promise<T>): Promise<T | undefined> {
  try {
    return await asking;
  } catch (error) {
    if (isKeeperError(error, 'noNode')) return undefined;
    throw error;
  }
}

function statOf(answer: Reply): Stat {
  return answer.readStat();
}

function createdOf(answer: Reply): CreatedNode {
  return { path: answer.readString(), czxid: answer.zxid };
}
