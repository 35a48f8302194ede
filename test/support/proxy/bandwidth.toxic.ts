import { splitChunk } from './split-chunk.js';
import { inBothDirections, type Toxic } from './toxic.js';

/** The transfer time of one piece. Chunks are split, so that slow data arrives gradually. */
const PIECE_MS = 10;

/** Limits each direction to `kbPerSecond` × 1,000 bytes per second. */
export function bandwidth({ kbPerSecond }: { readonly kbPerSecond: number }): Toxic {
  const bytesPerMs = kbPerSecond;
  return inBothDirections(() => {
    let freeAt = -Infinity;
    return {
      transform: (packet) => {
        if (!('chunk' in packet)) return [packet];
        return splitChunk(packet.chunk, () => bytesPerMs * PIECE_MS).map((chunk) => {
          freeAt = Math.max(freeAt, packet.at) + chunk.length / bytesPerMs;
          return { at: freeAt, chunk };
        });
      },
    };
  });
}
