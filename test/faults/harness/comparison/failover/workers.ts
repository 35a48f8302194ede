import { fileURLToPath } from 'node:url';
import { Child } from '../../../../support/processes/child.js';
import type { Connection, Contender } from './contenders.js';
import type { Command, WorkerConfig, WorkerMessage } from './messages.js';
import type { KeyHold } from './observations.js';
import { PROCESSES } from './settings.js';

const ENTRY = fileURLToPath(new URL('worker.entry.js', import.meta.url));
const REPLY_TIMEOUT_MS = 60_000;

/** The worker processes of one library in one round. */
export class Workers {
  readonly #children: Child<WorkerMessage, Command>[];

  constructor(
    readonly contender: Contender,
    connection: Connection,
    seed: number,
  ) {
    this.#children = Array.from({ length: PROCESSES }, (_, slot) => {
      const config: WorkerConfig = { contender: contender.name, connection, slot, seed: seed * PROCESSES + slot };
      return new Child(ENTRY, [JSON.stringify(config)], { name: `${slot} of ${contender.name}`, silent: true });
    });
  }

  async untilReady(): Promise<void> {
    await this.#receiveFromAll('its ready message');
  }

  startTraffic(): void {
    for (const child of this.#children) child.send('start');
  }

  async untilEveryProcessGetsLock(): Promise<void> {
    for (const child of this.#children) child.send('announce-next-grant');
    await this.#receiveFromAll('a message about its next grant');
  }

  /** Returns all holds so far, including those that have not ended. */
  async readHolds(): Promise<KeyHold[]> {
    for (const child of this.#children) child.send('report');
    return (await this.#receiveFromAll('its holds')).flatMap((message) =>
      message.op === 'report' ? message.holds : [],
    );
  }

  async stop(): Promise<void> {
    await Promise.all(this.#children.map((child) => child.stop()));
  }

  #receiveFromAll(description: string): Promise<WorkerMessage[]> {
    return Promise.all(this.#children.map((child) => child.receive({ description, timeoutMs: REPLY_TIMEOUT_MS })));
  }
}
