import { type Direction, eachWay, type Stage, type Toxic } from './toxic.js';

/** Holds back all traffic until the toxic is removed. Applied to one direction, it simulates a one-way partition. */
export function blackhole(): Toxic {
  return eachWay(() => ({ take: (packet) => [{ ...packet, at: Infinity }] }));
}

interface HalfOpenOptions {
  /** The side that still considers the connection open. */
  readonly believer: 'client' | 'server';
}

/** One side sees a reset. The other side does not notice until the toxic is removed. */
export function halfOpen({ believer }: HalfOpenOptions): Toxic {
  const toClosedSide: Stage = { begin: (at) => [{ at, end: 'reset' }], take: () => [] };
  const toOpenSide: Stage = { take: () => [], end: (at) => [{ at, end: 'reset' }] };
  const transforms: Record<typeof believer, Record<Direction, Stage>> = {
    client: { toServer: toClosedSide, toClient: toOpenSide },
    server: { toServer: toOpenSide, toClient: toClosedSide },
  };
  return () => transforms[believer];
}
