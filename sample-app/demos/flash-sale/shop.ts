import type { StaleWrite } from '../harness/parent.js';
import { freePorts } from './free-ports.js';
import { ShopProcess } from './shop-process.js';

/** The maximum number of attempts to restart a killed worker. */
const MAX_START_ATTEMPTS = 5;

/** Holds the current worker on one port. A restart replaces the worker and keeps the slot. */
interface WorkerSlot {
  worker: ShopProcess;
}

/** Runs the gateway and its order workers as child processes. */
export class Shop {
  /** Ordered for round-robin fault injection: the first available slot gets the next fault. */
  private readonly slots: WorkerSlot[];
  /** The slots whose worker is restarting or paused, each with a promise that resolves when the fault is over. */
  private readonly unavailable = new Map<WorkerSlot, Promise<unknown>>();
  private isClosing = false;

  private constructor(
    private readonly gateway: ShopProcess,
    workers: readonly ShopProcess[],
  ) {
    this.slots = workers.map((worker) => ({ worker }));
  }

  /** Starts all processes, and resolves when they are ready. */
  static async open(workers: number): Promise<Shop> {
    const [gatewayPort = 0, ...workerPorts] = await freePorts(workers + 1);
    const shop = new Shop(
      ShopProcess.start('gateway', gatewayPort, { WORKER_PORTS: workerPorts.join(',') }),
      workerPorts.map((port) => ShopProcess.start('worker', port)),
    );
    // Kill the processes before the runner's own exit handler removes the temporary folder that they write to.
    process.prependOnceListener('exit', shop.kill);

    try {
      await Promise.all([shop.gateway, ...shop.workers].map((child) => child.ready()));
      return shop;
    } catch (error) {
      await shop.close();
      throw error;
    }
  }

  private get workers(): ShopProcess[] {
    return this.slots.map(({ worker }) => worker);
  }

  get url(): string {
    return `http://127.0.0.1:${this.gateway.port}`;
  }

  /**
   * Kills a worker to simulate a crash, and starts a replacement on the same port.
   *
   * @returns `false` if the sale ended before a worker was available to kill
   */
  killWorker(sale: { readonly isOver: boolean }): Promise<boolean> {
    return this.injectFault(async (slot) => {
      if (sale.isOver) return false;
      await this.replace(slot);
      return true;
    });
  }

  /** Pauses a worker that has just acquired its lock, and resumes it when `waitForOthers` resolves. */
  pauseWorker(waitForOthers: () => Promise<unknown>): Promise<StaleWrite> {
    return this.injectFault(async (slot) => {
      await slot.worker.pause();
      await waitForOthers();
      return await slot.worker.resume();
    });
  }

  private async replace(slot: WorkerSlot): Promise<void> {
    for (let attempt = 1; ; attempt++) {
      slot.worker = await slot.worker.replace();

      // If close() ran in the meantime, it missed the new worker.
      if (this.isClosing) {
        await slot.worker.stop();
        return;
      }

      try {
        await slot.worker.ready();
        return;
      } catch (error) {
        // The lock backend or the database may be temporarily unavailable. Retry, as a process supervisor would.
        if (attempt === MAX_START_ATTEMPTS) throw error;
      }
    }
  }

  /**
   * Injects a fault into the next available worker. That worker is unavailable for other faults until `inject` settles.
   */
  private async injectFault<T>(inject: (slot: WorkerSlot) => Promise<T>): Promise<T> {
    const findAvailable = (): WorkerSlot | undefined => this.slots.find((slot) => !this.unavailable.has(slot));
    let next = findAvailable();
    for (; !next; next = findAvailable()) await Promise.race(this.unavailable.values());
    const slot = next;
    this.slots.push(...this.slots.splice(this.slots.indexOf(slot), 1));
    const result = inject(slot).finally(() => this.unavailable.delete(slot));
    const recovered = result.catch(() => undefined);
    this.unavailable.set(slot, recovered);
    return await result;
  }

  /** Kills all processes if the runner exits early. */
  private readonly kill = (): void => {
    for (const child of [this.gateway, ...this.workers]) child.kill();
  };

  /** Stops the gateway first, so that it sends no requests to workers that have stopped. */
  async close(): Promise<void> {
    this.isClosing = true;
    await this.gateway.stop();
    await Promise.all(this.workers.map((worker) => worker.stop()));
    process.off('exit', this.kill);
  }
}
