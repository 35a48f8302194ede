import { PausableProcess } from '../harness/pausable-process.js';

type Role = 'gateway' | 'worker';

/** One process of the shop: the gateway or an order worker, listening on `port`. */
export class ShopProcess extends PausableProcess {
  private constructor(
    private readonly role: Role,
    readonly port: number,
    env: Record<string, string>,
  ) {
    super(`flash-sale/${role}`, { ...env, PORT: String(port) });
  }

  static start(role: Role, port: number, env: Record<string, string> = {}): ShopProcess {
    return new ShopProcess(role, port, env);
  }

  /** Kills this process, and starts a replacement on the same port. */
  async replace(): Promise<ShopProcess> {
    await this.killAndWait();
    return ShopProcess.start(this.role, this.port);
  }
}
