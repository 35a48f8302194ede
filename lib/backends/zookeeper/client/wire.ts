/*
 * Encodes and decodes the ZooKeeper messages that locks need (see src/zookeeper.jute in ZooKeeper 3.8). Integers are
 * big-endian. Strings, buffers and lists have a length prefix.
 *
 * The codec of node-zookeeper-client is not used. It costs more than all the other work of a lock, does not support
 * container znodes, and throws on unknown error codes.
 */

export const OPCODES = {
  create: 1,
  remove: 2,
  exists: 3,
  getData: 4,
  setData: 5,
  sync: 9,
  getChildren: 12,
  createContainer: 19,
  closeSession: -11,
} as const;

const CREATE_MODES = { PERSISTENT: 0, EPHEMERAL: 1, EPHEMERAL_SEQUENTIAL: 3, CONTAINER: 4 } as const;
export type CreateMode = keyof typeof CREATE_MODES;

/** The request ID (xid) of a watch notification, which is not a reply to any request. */
export const NOTIFICATION_ID = -1;
export const NODE_DELETED = 2;

// Byte offsets and sizes in the headers of requests and replies, counting the length prefix.
const ID_OFFSET = 4;
const OPCODE_OFFSET = 8;
const REQUEST_HEADER_BYTES = 12;
const ZXID_OFFSET = 8;
const ERROR_OFFSET = 16;
const REPLY_HEADER_BYTES = 20;

// Byte offsets in a stat, which starts with two zxids, two timestamps, three versions and the ephemeral owner.
const MTIME_OFFSET = 24;
const VERSION_OFFSET = 32;
const OWNER_OFFSET = 44;
const OWNER_BYTES = 8;

const EMPTY = Buffer.alloc(0);

export function encodeInt(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeInt32BE(value);
  return bytes;
}

export function encodeBoolean(value: boolean): Buffer {
  return Buffer.of(value ? 1 : 0);
}

export function encodeBytes(value: Buffer | string): Buffer {
  return Buffer.concat([encodeInt(Buffer.byteLength(value)), Buffer.from(value)]);
}

/** One ACL entry: grants `permissions` to the identity `id` of the authentication scheme `scheme`. */
export interface Acl {
  readonly permissions: number;
  readonly scheme: string;
  readonly id: string;
}

const ALL_PERMISSIONS = 31;
export const OPEN_ACL: Acl = { permissions: ALL_PERMISSIONS, scheme: 'world', id: 'anyone' };
/** Grants all permissions to the identities that the creating connection has authenticated as. */
export const CREATOR_ACL: Acl = { permissions: ALL_PERMISSIONS, scheme: 'auth', id: '' };

/** Encodes the part of a create request that follows the path. */
export function encodeCreateBody(data: Buffer, { permissions, scheme, id }: Acl, mode: CreateMode): Buffer {
  return Buffer.concat([
    encodeBytes(data),
    encodeInt(1),
    encodeInt(permissions),
    encodeBytes(scheme),
    encodeBytes(id),
    encodeInt(CREATE_MODES[mode]),
  ]);
}

/**
 * Encodes a request, leaving its ID for {@link setRequestId} to fill in. The caller must ensure that the path is ASCII.
 */
export function encodeRequest(operation: keyof typeof OPCODES, path?: string, rest: Buffer = EMPTY): Buffer {
  const pathBytes = path === undefined ? 0 : 4 + path.length;
  const message = Buffer.allocUnsafe(REQUEST_HEADER_BYTES + pathBytes + rest.length);
  message.writeInt32BE(message.length - 4, 0);
  message.writeInt32BE(OPCODES[operation], OPCODE_OFFSET);

  if (path !== undefined) {
    message.writeInt32BE(path.length, REQUEST_HEADER_BYTES);
    message.write(path, REQUEST_HEADER_BYTES + 4, 'latin1');
  }

  rest.copy(message, REQUEST_HEADER_BYTES + pathBytes);
  return message;
}

export function setRequestId(message: Buffer, id: number): Buffer {
  message.writeInt32BE(id, ID_OFFSET);
  return message;
}

/** The metadata of a znode. */
export interface Stat {
  /** The ID of the transaction that created the znode. */
  readonly czxid: bigint;
  /** When the data was last written, by the ensemble's clock, in ms since the epoch. */
  readonly mtime: number;
  /** The number of writes to the data since the znode was created. */
  readonly version: number;
  /** The ID of the session that owns the znode, or all zeros if the znode is not ephemeral. */
  readonly ephemeralOwner: Buffer;
}

/** A message from the server. The `read` methods consume its body in order. */
export class Reply {
  #position = REPLY_HEADER_BYTES;

  constructor(private readonly message: Buffer) {}

  /** The ID (xid) of the request that this message replies to. */
  get id(): number {
    return this.message.readInt32BE(ID_OFFSET);
  }

  /** The ID of the transaction that the request caused. For a read, the ID of the server's latest transaction. */
  get zxid(): bigint {
    return this.message.readBigInt64BE(ZXID_OFFSET);
  }

  /** The error code, or 0 for success. */
  get code(): number {
    return this.message.readInt32BE(ERROR_OFFSET);
  }

  readInt(): number {
    return this.message.readInt32BE(this.#advance(4));
  }

  readString(): string {
    const length = this.readInt();
    // A znode that was created with null data has the length -1.
    if (length === -1) return '';
    const start = this.#advance(length);
    return this.message.toString('utf8', start, start + length);
  }

  readStrings(): string[] {
    return Array.from({ length: this.readInt() }, () => this.readString());
  }

  /** Reads the body of a watch notification. */
  readEvent(): { readonly kind: number; readonly path: string } {
    const kind = this.readInt();
    // Skip the connection state, which is already known.
    this.readInt();
    return { kind, path: this.readString() };
  }

  readStat(): Stat {
    const start = this.#advance(OWNER_OFFSET + OWNER_BYTES);
    return {
      czxid: this.message.readBigInt64BE(start),
      mtime: Number(this.message.readBigInt64BE(start + MTIME_OFFSET)),
      version: this.message.readInt32BE(start + VERSION_OFFSET),
      ephemeralOwner: this.message.subarray(start + OWNER_OFFSET, start + OWNER_OFFSET + OWNER_BYTES),
    };
  }

  /**
   * Advances the read position by `length` bytes.
   *
   * @returns the previous position
   * @throws RangeError if fewer than `length` bytes remain
   */
  #advance(length: number): number {
    const start = this.#position;
    if (length < 0 || start + length > this.message.length) throw new RangeError('The ZooKeeper reply is truncated.');
    this.#position += length;
    return start;
  }
}
