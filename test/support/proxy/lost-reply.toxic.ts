import type { Toxic } from './toxic.js';

export interface LostRepliesOptions {
  /** Selects the request chunks whose replies are dropped. May use a seeded random source. Defaults to all requests. */
  readonly matches?: ((request: Buffer) => boolean) | undefined;
  /** Identifies the reply to such a request, if other chunks can precede it. Defaults to the first chunk. */
  readonly isReply?: ((chunk: Buffer, request: Buffer) => boolean) | undefined;
  /** The maximum number of replies to drop. */
  readonly times?: number;
  /**
   * `cut` (the default) resets the connection. `silence` keeps it open, but forwards nothing more to the client,
   * because TCP preserves order.
   */
  readonly how?: 'cut' | 'silence' | undefined;
  readonly onLost?: (chunk: Buffer) => void;
}

const always = (): boolean => true;

/** Lets the server process matching requests, but drops their replies. Each affected connection becomes unusable. */
export function lostReplies(options: LostRepliesOptions = {}): Toxic {
  const { matches = always, isReply = always, how = 'cut', onLost } = options;
  let remaining = options.times ?? Infinity;
  return () => {
    let request: Buffer | undefined;
    let isSilent = false;
    return {
      toServer: {
        transform: (packet) => {
          if ('chunk' in packet && remaining > 0 && matches(packet.chunk)) request = packet.chunk;
          return [packet];
        },
      },
      toClient: {
        transform: (packet) => {
          if (isSilent) return [];
          if (!('chunk' in packet) || !request || remaining === 0 || !isReply(packet.chunk, request)) return [packet];
          remaining--;
          request = undefined;
          onLost?.(packet.chunk);
          isSilent = how === 'silence';
          return isSilent ? [] : [{ at: packet.at, end: 'cut' }];
        },
        end: (at) => (isSilent ? [{ at, end: 'cut' }] : []),
      },
    };
  };
}
