import type { Packet, PacketTransform } from './toxic.js';

/** The longest delay that `setTimeout` supports. */
const MAX_TIMER_MS = 2 ** 31 - 1;

export interface PacketReceiver {
  receive(packet: Packet): void;
}

/** Runs one toxic's transform for one direction of a connection, and holds the resulting packets until they are due. */
export class DelayQueue implements PacketReceiver {
  #held: Packet[] = [];
  #timer: NodeJS.Timeout | undefined;
  #isOpen = false;

  constructor(
    private readonly packetTransform: PacketTransform,
    public next: PacketReceiver,
  ) {}

  begin(): void {
    this.#hold(this.packetTransform.begin?.(performance.now()) ?? []);
  }

  receive(packet: Packet): void {
    this.#hold(this.packetTransform.transform(packet));
  }

  /** Called when the toxic is removed. Forwards all packets that were held back. */
  flush(): void {
    this.#isOpen = true;
    this.#hold(this.packetTransform.end?.(performance.now()) ?? []);
  }

  /** Discards the packets that are still held back. */
  clear(): void {
    clearTimeout(this.#timer);
    this.#held = [];
  }

  #hold(packets: readonly Packet[]): void {
    this.#held.push(...packets);
    // After removal, new packets bypass this queue. Its own packets must not be delayed, or they would be overtaken.
    if (this.#isOpen) this.#held = this.#held.map((held) => ({ ...held, at: performance.now() }));
    this.#forwardDue();
  }

  #forwardDue(): void {
    clearTimeout(this.#timer);
    for (let head = this.#held[0]; head; head = this.#held[0]) {
      const waitMs = head.at - performance.now();
      if (waitMs > 0) {
        if (head.at < Infinity) this.#timer = setTimeout(() => this.#forwardDue(), Math.min(waitMs, MAX_TIMER_MS));
        return;
      }
      this.#held.shift();
      this.next.receive(head);
    }
  }
}
