import type { StaleWrite } from '../processes/parent.js';
import { freePorts } from './free-ports.js';
import { ShopProcess } from './shop-process.js';

/** How often a worker is started in place of one that was killed. */
const MOST_STARTS = 5;

/** The address of a worker, at which another may follow it. */
interface Place {
  worker: ShopProcess;
}

/** A gateway and its order workers, each a process. */
export class Shop {
  /** The first has the next accident. */
  private readonly places: Place[];
  /** Where the worker is starting or stopped, until it is back. */
  private readonly away = new Map<Place, Promise<unknown>>();
  private isClosing = false;

  private constructor(
    private readonly gateway: ShopProcess,
    workers: readonly ShopProcess[],
  ) {
    this.places = workers.map((worker) => ({ worker }));
  }

  /** Resolves when all of them serve. */
  static async open(workers: number): Promise<Shop> {
    const [gatewayPort = 0, ...workerPorts] = await freePorts(workers + 1);
    const shop = new Shop(
      ShopProcess.start('gateway', gatewayPort, { WORKER_PORTS: workerPorts.join(',') }),
      workerPorts.map((port) => ShopProcess.start('worker', port)),
    );
    // Before the runner's own clean-up, so that nobody writes into the folder it removes.
    process.prependOnceListener('exit', shop.kill);
    try {
      await Promise.all([shop.gateway, ...shop.workers].map((member) => member.ready()));
      return shop;
    } catch (error) {
      await shop.close();
      throw error;
    }
  }

  private get workers(): ShopProcess[] {
    return this.places.map(({ worker }) => worker);
  }

  get url(): string {
    return `http://127.0.0.1:${this.gateway.port}`;
  }

  /**
   * Kills a worker as a crash or the kernel would, and starts another at its address.
   *
   * @returns `false` where no worker was at work until the sale was over
   */
  killWorker(sale: { readonly isOver: boolean }): Promise<boolean> {
    return this.withVictim(async (place) => {
      if (sale.isOver) return false;
      await this.replace(place);
      return true;
    });
  }

  /** Stops a worker that has just been granted its lock, and wakes it when the others are through. */
  pauseWorker(othersThrough: () => Promise<unknown>): Promise<StaleWrite> {
    return this.withVictim(async (place) => {
      await place.worker.pause();
      await othersThrough();
      return await place.worker.wake();
    });
  }

  private async replace(place: Place): Promise<void> {
    for (let starts = 1; ; starts++) {
      place.worker = await place.worker.replace();
      // Whoever closed it meanwhile did not see this one.
      if (this.isClosing) {
        await place.worker.stop();
        return;
      }
      try {
        await place.worker.ready();
        return;
      } catch (error) {
        // A store may be away just now: as a supervisor would.
        if (starts === MOST_STARTS) throw error;
      }
    }
  }

  /** An accident of one that is at work, each in its turn; it is away until `accident` is over. */
  private async withVictim<T>(accident: (place: Place) => Promise<T>): Promise<T> {
    const atWork = (): Place | undefined => this.places.find((place) => !this.away.has(place));
    let next = atWork();
    for (; !next; next = atWork()) await Promise.race(this.away.values());
    const place = next;
    this.places.push(...this.places.splice(this.places.indexOf(place), 1));
    const over = accident(place).finally(() => this.away.delete(place));
    const back = over.catch(() => undefined);
    this.away.set(place, back);
    return await over;
  }

  /** For a runner that ends early. */
  private readonly kill = (): void => {
    for (const member of [this.gateway, ...this.workers]) member.kill();
  };

  /** The gateway first, so that no worker is missed. */
  async close(): Promise<void> {
    this.isClosing = true;
    await this.gateway.stop();
    await Promise.all(this.workers.map((worker) => worker.stop()));
    process.off('exit', this.kill);
  }
}
