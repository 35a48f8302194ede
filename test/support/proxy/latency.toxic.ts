import { createSeededRandom } from '../random.js';
import { inBothDirections, type Toxic } from './toxic.js';

interface LatencyOptions {
  readonly latencyMs: number;
  /** The maximum random deviation from `latencyMs`, in either direction. */
  readonly jitterMs?: number;
  readonly random?: () => number;
}

/** Delays all traffic, and preserves its order. */
export function latency({ latencyMs, jitterMs = 0, random = createSeededRandom(1) }: LatencyOptions): Toxic {
  return inBothDirections(() => ({
    transform: (packet) => [{ ...packet, at: packet.at + latencyMs + jitterMs * (2 * random() - 1) }],
  }));
}

/** Delays the end of a connection, but not its data. */
export function slowClose({ delayMs }: { readonly delayMs: number }): Toxic {
  return inBothDirections(() => ({
    transform: (packet) => ['chunk' in packet ? packet : { ...packet, at: packet.at + delayMs }],
  }));
}
