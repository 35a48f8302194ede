import type { BackendClient } from '../../backend/backend-client.js';
import { getMaxRecordLength } from '../../contract/marks.js';
import type { Clock } from '../../time/clock.js';
import { shareNextRun } from '../../util/share-next-run.js';
import { CommandSender } from './command-sender.js';
import type { HeartbeatSlots, SlotReading } from './heartbeat-slots.js';
import { addPages } from './page-reader.js';
import { isRevoked } from './revoke-command.js';

/**
 * Sends revoke commands to another process through its slot (the record that stores its heartbeat), and reads the
 * answers there. Concurrent revocations share all requests.
 */
export class CommandChannel {
  readonly sender: CommandSender;
  readonly #readSlot: () => Promise<SlotReading>;
  readonly #readSlotAndPages: () => Promise<SlotReading>;

  constructor(client: BackendClient, clock: Clock, slots: HeartbeatSlots, slot: number) {
    this.sender = new CommandSender(slots, clock, slot, getMaxRecordLength(client.backend));
    this.#readSlot = shareNextRun(() => slots.read(slot));
    this.#readSlotAndPages = shareNextRun(async () => {
      const reading = await slots.read(slot);
      return { ...reading, heartbeat: reading.heartbeat && (await addPages(client, reading.heartbeat)) };
    });
  }

  /** Reads the heartbeat. Its pages are read only if the slot has neither a command nor a confirmation for the grant. */
  async readAnswer(id: string): Promise<SlotReading> {
    const reading = await this.#readSlot();
    const record = reading.heartbeat?.record;
    return record?.pages && !isRevoked(record, id) ? await this.#readSlotAndPages() : reading;
  }
}
