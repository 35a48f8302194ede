export type Direction = 'toServer' | 'toClient';

/**
 * How a connection ends. `end` and `reset` affect one receiver. `close` (a normal end) and `cut` (a reset) affect both
 * sides.
 */
export type Ending = 'end' | 'reset' | 'close' | 'cut';

/** A chunk of data or the end of the stream. `at` is the earliest time to forward it, in monotonic ms. */
export type Packet = { readonly at: number } & ({ readonly chunk: Buffer } | { readonly end: Ending });

/**
 * The effect of a toxic on one direction of one connection. Packets keep their order, regardless of their `at` times.
 */
export interface PacketTransform {
  /** Returns the packets to emit when the toxic is applied. */
  begin?(now: number): readonly Packet[];
  /** Splits, delays, replaces or drops a packet. A result with `at: Infinity` is held until the toxic is removed. */
  transform(packet: Packet): readonly Packet[];
  /** Returns the packets to emit when the toxic is removed. They follow the packets that were held back. */
  end?(now: number): readonly Packet[];
}

/** A network fault. It is called once per affected connection, so that each connection has its own state. */
export type Toxic = () => Partial<Record<Direction, PacketTransform>>;

/** Creates a toxic that applies the same transform to both directions, with separate state for each. */
export function inBothDirections(createTransform: () => PacketTransform): Toxic {
  return () => ({ toServer: createTransform(), toClient: createTransform() });
}

/** Applies the toxic to a random share of the connections, like Toxiproxy's `toxicity`. */
export function withToxicity(toxicity: number, toxic: Toxic, random: () => number): Toxic {
  return () => (random() < toxicity ? toxic() : {});
}
