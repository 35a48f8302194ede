import { type Packet, type Direction, inBothDirections, type Toxic } from './toxic.js';

/** Closes the connection after `bytes` bytes have passed in one direction. */
export function limitData({ bytes }: { readonly bytes: number }): Toxic {
  return inBothDirections(() => {
    const budget = new ByteBudget(bytes);
    return {
      transform: (packet) => {
        const passed = budget.consume(packet);
        return budget.left > 0 ? passed : [...passed, { at: packet.at, end: 'close' }];
      },
    };
  });
}

/** Gives the peer time to read the preceding bytes. If data and reset arrive together, it sees a normal end instead. */
const RESET_DELAY_MS = 5;

interface CutAtByteOptions {
  readonly direction: Direction;
  /** The first byte that is not forwarded, counted from 1 on each connection. */
  readonly byte: number;
  /** Selects the client request at which counting starts, inclusive. Defaults to the first request. */
  readonly since?: (request: Buffer) => boolean;
  /** The maximum number of connections to cut. */
  readonly times?: number;
  readonly onCut?: () => void;
}

/** Resets the connection just before the given byte would pass. All earlier bytes are forwarded. */
export function cutAtByte({ direction, byte, since = () => true, times = Infinity, onCut }: CutAtByteOptions): Toxic {
  let left = times;
  return () => {
    const budget = new ByteBudget(byte - 1);
    let isCounting = false;
    const detectStart = (packet: Packet): readonly Packet[] => {
      if ('chunk' in packet) isCounting ||= since(packet.chunk);
      return [packet];
    };
    const count = (packet: Packet): readonly Packet[] => {
      if (!isCounting || left === 0) return [packet];
      const fits = !('chunk' in packet) || packet.chunk.length <= budget.left;
      const passed = budget.consume(packet);
      if (fits) return passed;
      left--;
      onCut?.();
      return [...passed, { at: packet.at + RESET_DELAY_MS, end: 'cut' }];
    };
    return direction === 'toClient'
      ? { toServer: { transform: detectStart }, toClient: { transform: count } }
      : { toServer: { transform: (packet) => detectStart(packet).flatMap(count) } };
  };
}

/** The number of bytes that may still pass. */
class ByteBudget {
  constructor(public left: number) {}

  /** Returns the part of the packet that fits the budget, and deducts its length. */
  consume(packet: Packet): Packet[] {
    if (!('chunk' in packet)) return [packet];
    const chunk = packet.chunk.subarray(0, this.left);
    this.left -= chunk.length;
    return chunk.length > 0 ? [{ ...packet, chunk }] : [];
  }
}
