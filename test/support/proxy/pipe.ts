import type { Socket } from 'node:net';
import type { Packet, Ending, PacketTransform } from './toxic.js';
import { type PacketReceiver, DelayQueue } from './delay-queue.js';
import type { MessageAssembler } from './message-assembler.js';

/** One direction of a connection. Passes the data and the end of one socket through the toxics, in order. */
export class ProxyPipe {
  #queues: DelayQueue[] = [];
  readonly #last: DelayQueue;

  /**
   * @param last the transform that runs after all toxics
   * @param messages reassembles fragmented messages. Without it, chunks are forwarded as they arrive.
   */
  constructor(from: Socket, last: PacketTransform, deliver: (packet: Packet) => void, messages?: MessageAssembler) {
    this.#last = new DelayQueue(last, { receive: deliver });
    const onData = (chunk: Buffer): void => {
      if (chunk.length > 0) this.#first.receive({ at: performance.now(), chunk });
    };
    const end = (end: Ending): void => {
      if (messages) onData(messages.end());
      this.#first.receive({ at: performance.now(), end });
    };
    from.on('data', (chunk: Buffer) => onData(messages ? messages.push(chunk) : chunk));
    from.once('end', () => end('end'));
    from.once('error', () => end('reset'));
  }

  /**
   * Appends a toxic's transform after the existing ones.
   *
   * @returns a function that removes it
   */
  add(transform: PacketTransform): () => void {
    const queue = new DelayQueue(transform, this.#last);
    this.#setChain([...this.#queues, queue]);
    queue.begin();
    return () => {
      // The removed queue keeps its `next`, so that it can still forward what it emits later.
      queue.flush();
      this.#setChain(this.#queues.filter((other) => other !== queue));
    };
  }

  /** Discards the packets that are still held back. */
  clear(): void {
    for (const queue of this.#queues) queue.clear();
  }

  get #first(): PacketReceiver {
    return this.#queues[0] ?? this.#last;
  }

  #setChain(queues: DelayQueue[]): void {
    this.#queues = queues;
    queues.forEach((queue, i) => (queue.next = queues[i + 1] ?? this.#last));
  }
}
