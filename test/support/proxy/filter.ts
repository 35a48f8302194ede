import type { Direction, PacketTransform } from './toxic.js';

/** Receives each chunk as it was read from the socket. Returns the data to forward, or undefined to drop the chunk. */
export type Filter = (direction: Direction, chunk: Buffer) => Buffer | undefined;

export function createFilterTransform(direction: Direction, filter: Filter): PacketTransform {
  return {
    transform: (packet) => {
      if (!('chunk' in packet)) return [packet];
      const chunk = filter(direction, packet.chunk);
      return chunk ? [{ ...packet, chunk }] : [];
    },
  };
}
