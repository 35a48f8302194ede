/* Imitations of SQL proxies that mishandle MySQL's batch of renewals. */

import type { Packet, Toxic } from './toxic.js';

/** A packet starts with three bytes for its length, and one for its sequence number. */
const HEADER_LENGTH = 4;
/** In an OK packet with small numbers, the insert ID follows one byte for the type and one for the row count. */
const INSERT_ID_OFFSET = HEADER_LENGTH + 2;

const preparesBatch = (packet: Packet): boolean => 'chunk' in packet && packet.chunk.includes('JSON_TABLE');
const executesBatch = (packet: Packet): boolean => 'chunk' in packet && packet.chunk.includes('[["');
const isBatch = (packet: Packet): boolean => preparesBatch(packet) || executesBatch(packet);

export const closeOnBatch: Toxic = () => ({
  toServer: { transform: (packet) => [isBatch(packet) ? { at: packet.at, end: 'close' } : packet] },
});

/** Sends a ping instead of the batch, and replaces the reply with ER_UNKNOWN_ERROR. */
export const refuseBatch: Toxic = rewriteExchange(
  isBatch,
  () => encodePacket(0, '\x0e'),
  () => encodePacket(1, '\xff\x51\x04#HY000unsupported statement'),
);

/** Works for batches of up to seven keys, whose insert ID takes one byte. */
export function replaceBatchId(id: number): Toxic {
  const isOk = (reply: Buffer): boolean => reply[HEADER_LENGTH] === 0;
  return rewriteExchange(
    executesBatch,
    (request) => request,
    (reply) => (isOk(reply) ? Buffer.from(reply).fill(id, INSERT_ID_OFFSET, INSERT_ID_OFFSET + 1) : reply),
  );
}

type Rewrite = (chunk: Buffer) => Buffer;

function rewriteExchange(matches: (request: Packet) => boolean, rewriteRequest: Rewrite, rewriteReply: Rewrite): Toxic {
  return () => {
    let isMatched = false;
    const apply = (rewrite: Rewrite, packet: Packet): Packet[] => [
      isMatched && 'chunk' in packet ? { ...packet, chunk: rewrite(packet.chunk) } : packet,
    ];
    return {
      toServer: {
        transform(packet) {
          isMatched = matches(packet);
          return apply(rewriteRequest, packet);
        },
      },
      toClient: { transform: (packet) => apply(rewriteReply, packet) },
    };
  };
}

function encodePacket(sequence: number, payload: string): Buffer {
  return Buffer.concat([Buffer.of(payload.length, 0, 0, sequence), Buffer.from(payload, 'latin1')]);
}
