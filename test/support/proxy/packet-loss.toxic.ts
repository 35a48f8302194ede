import { inBothDirections, type Toxic } from './toxic.js';

/** TCP's initial retransmission timeout. It doubles with each further loss. */
const RETRANSMIT_MS = 200;
const MAX_RETRANSMITS = 6;

interface PacketLossOptions {
  readonly probability: number;
  readonly retransmitMs?: number;
  readonly random: () => number;
}

/** Simulates packet loss as a TCP application sees it: lost data arrives late, and delays the data behind it. */
export function packetLoss({ probability, retransmitMs = RETRANSMIT_MS, random }: PacketLossOptions): Toxic {
  return inBothDirections(() => ({
    transform: (packet) => {
      let delayMs = 0;
      for (let lost = 0; lost < MAX_RETRANSMITS && random() < probability; lost++) delayMs += retransmitMs * 2 ** lost;
      return [{ ...packet, at: packet.at + delayMs }];
    },
  }));
}
