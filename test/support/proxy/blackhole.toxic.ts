import { type Direction, inBothDirections, type PacketTransform, type Toxic } from './toxic.js';

/** Holds back all traffic until the toxic is removed. Applied to one direction, it simulates a one-way partition. */
export function blackhole(): Toxic {
  return inBothDirections(() => ({ transform: (packet) => [{ ...packet, at: Infinity }] }));
}

interface HalfOpenOptions {
  /** The side that still considers the connection open. */
  readonly openSide: 'client' | 'server';
}

/** One side sees a reset. The other side does not notice until the toxic is removed. */
export function halfOpen({ openSide }: HalfOpenOptions): Toxic {
  const toClosedSide: PacketTransform = { begin: (at) => [{ at, end: 'reset' }], transform: () => [] };
  const toOpenSide: PacketTransform = { transform: () => [], end: (at) => [{ at, end: 'reset' }] };
  const transforms: Record<typeof openSide, Record<Direction, PacketTransform>> = {
    client: { toServer: toClosedSide, toClient: toOpenSide },
    server: { toServer: toOpenSide, toClient: toClosedSide },
  };
  return () => transforms[openSide];
}
