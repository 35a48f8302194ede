import { createSeededRandom } from '../random.js';
import { splitChunk } from './split-chunk.js';
import { inBothDirections, type Toxic } from './toxic.js';

interface SlicerOptions {
  readonly averageBytes: number;
  /** The maximum random deviation from `averageBytes`, in either direction. */
  readonly variation?: number;
  /**
   * The delay between slices, which may be fractional. Without it, the receiver may read several slices as one chunk.
   */
  readonly delayMs?: number;
  readonly random?: () => number;
}

/** Forwards data in small slices. */
export function slicer({
  averageBytes,
  variation = 0,
  delayMs = 0,
  random = createSeededRandom(1),
}: SlicerOptions): Toxic {
  return inBothDirections(() => {
    let freeAt = -Infinity;
    return {
      transform: (packet) => {
        if (!('chunk' in packet)) return [packet];
        return splitChunk(packet.chunk, () => averageBytes + variation * (2 * random() - 1)).map((chunk) => {
          const at = Math.max(freeAt, packet.at);
          freeAt = at + delayMs;
          return { at, chunk };
        });
      },
    };
  });
}
