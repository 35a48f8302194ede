import { OPCODES as REQUESTS } from '../../../lib/backends/zookeeper/client/wire.js';
import type { Direction } from './toxic.js';
import type { TcpProxy } from './tcp-proxy.js';

const OPCODES = { ...REQUESTS, getACL: 6 } as const;

/** The length of a client's connect request, which starts with the protocol version, 0. */
const HANDSHAKE_LENGTH = 48;

/**
 * The possible lengths of a server's connect response, which has the protocol version and the negotiated session
 * timeout.
 */
const CONNECT_RESPONSE_LENGTHS = [40, 41];
const TIMEOUT_OFFSET = 8;

const OPCODE_OFFSET = 8;
const ZXID_OFFSET = 8;
/** In a reply, the error code follows the length, the request ID and the zxid. */
const ERROR_OFFSET = 16;

/**
 * Splits a chunk into messages, including their length prefixes. For ZooKeeper, the proxy forwards only whole messages.
 */
export function splitMessages(chunk: Buffer): Buffer[] {
  const messages: Buffer[] = [];
  for (let offset = 0; offset + 4 <= chunk.length;) {
    const end = offset + 4 + chunk.readInt32BE(offset);
    messages.push(chunk.subarray(offset, end));
    offset = end;
  }
  return messages;
}

/** Checks whether the chunk has a request for the operation that contains the text. */
export function containsRequest(chunk: Buffer, operation: keyof typeof OPCODES, text = ''): boolean {
  return splitMessages(chunk).some((message) => isRequest(message, operation) && message.includes(text));
}

/**
 * Checks whether the chunk has a successful reply to the request. A request can fail, because the server deletes empty
 * parents.
 */
export function containsSuccessReply(chunk: Buffer, request: Buffer): boolean {
  const ids = new Set(splitMessages(request).map(readRequestId));
  return splitMessages(chunk).some(
    (message) => ids.has(readRequestId(message)) && message.readInt32BE(ERROR_OFFSET) === 0,
  );
}

function readRequestId(message: Buffer): number {
  return message.readInt32BE(4);
}

function isRequest(message: Buffer, operation: keyof typeof OPCODES): boolean {
  return !isHandshake(message) && message.length >= 12 && message.readInt32BE(OPCODE_OFFSET) === OPCODES[operation];
}

function isHandshake(message: Buffer): boolean {
  return message.length === HANDSHAKE_LENGTH && message.readInt32BE(4) === 0;
}

/** Rewrites the session timeout in the server's connect responses. */
export function overrideSessionTimeout(proxy: TcpProxy, sessionMs: number): void {
  proxy.filter((direction, chunk) => {
    const isConnectResponse = CONNECT_RESPONSE_LENGTHS.includes(chunk.length) && chunk.readInt32BE(4) === 0;
    if (direction === 'toClient' && isConnectResponse) chunk.writeInt32BE(sessionMs, TIMEOUT_OFFSET);
    return chunk;
  });
}

/** @returns a function that returns the number of requests for the operation since this call */
export function countRequests(proxy: TcpProxy, operation: keyof typeof OPCODES): () => number {
  return countMessages(proxy, (message) => isRequest(message, operation));
}

/** @returns a function that returns the number of connect requests since this call */
export function countHandshakes(proxy: TcpProxy): () => number {
  return countMessages(proxy, isHandshake);
}

function countMessages(proxy: TcpProxy, matches: (message: Buffer) => boolean): () => number {
  let count = 0;
  proxy.filter((direction, chunk) => {
    if (direction === 'toServer') count += splitMessages(chunk).filter(matches).length;
    return chunk;
  });
  return () => count;
}

interface ReplyFields {
  /** The ID of the last transaction. */
  readonly zxid?: bigint;
  readonly error?: number;
  readonly body?: Buffer;
}

const EMPTY = Buffer.alloc(0);

/** Builds a server's reply to the request with this ID. */
export function buildReply(id: number, { zxid = 0n, error = 0, body = EMPTY }: ReplyFields = {}): Buffer {
  const head = Buffer.alloc(ERROR_OFFSET + 4);
  head.writeInt32BE(head.length - 4 + body.length, 0);
  head.writeInt32BE(id, 4);
  head.writeBigInt64BE(zxid, ZXID_OFFSET);
  head.writeInt32BE(error, ERROR_OFFSET);
  return Buffer.concat([head, body]);
}

interface InjectErrorOptions {
  /** The maximum number of requests to fail. Defaults to all. */
  readonly times?: number;
  /** Fails only requests that contain this text. */
  readonly containing?: string;
  /** Whether the server still applies the request. Defaults to true. */
  readonly isApplied?: boolean;
}

/**
 * Replaces the error code in the replies to one kind of request.
 *
 * @returns a function that returns the number of affected requests
 */
export function injectError(
  proxy: TcpProxy,
  operation: keyof typeof OPCODES,
  error: number,
  options?: InjectErrorOptions,
): () => number {
  const { filter, count } = createErrorFilter(operation, error, options);
  proxy.filter(filter);
  return count;
}

/** Creates the filter of `injectError`, for a test that combines it with another filter. */
export function createErrorFilter(
  operation: keyof typeof OPCODES,
  error: number,
  { times = Infinity, containing: about = '', isApplied: isDone = true }: InjectErrorOptions = {},
): { readonly filter: (direction: Direction, chunk: Buffer) => Buffer; readonly count: () => number } {
  const ids = new Set<number>();
  let count = 0;
  const filter = (direction: Direction, chunk: Buffer): Buffer => {
    for (const message of splitMessages(chunk)) {
      // Request IDs restart on a new connection.
      if (direction === 'toServer' && isHandshake(message)) ids.clear();
      if (direction === 'toServer' && count < times && isRequest(message, operation) && message.includes(about)) {
        ids.add(message.readInt32BE(4));
        count++;
        // Turn the request into a read of the same path, which changes nothing.
        if (!isDone) message.writeInt32BE(OPCODES.getACL, OPCODE_OFFSET);
      }
      if (direction === 'toClient' && message.length > ERROR_OFFSET && ids.delete(message.readInt32BE(4)))
        message.writeInt32BE(error, ERROR_OFFSET);
    }
    return chunk;
  };
  return { filter, count: () => count };
}
