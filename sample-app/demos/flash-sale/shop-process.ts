import { StoppableProgram } from '../harness/stoppable-program.js';

type Role = 'gateway' | 'worker';

/** One process of the shop: the gateway or an order worker, listening on `port`. */
export class ShopProcess extends StoppableProgram<Role> {
  private constructor(
    role: Role,
    readonly port: number,
    env: Record<string, string>,
  ) {
    super(role, { ...env, PORT: String(port) });
  }

  static start(role: Role, port: number, env: Record<string, string> = {}): ShopProcess {
    return new ShopProcess(role, port, env);
  }

  /** Kills it, and the next one takes its place. */
  async replace(): Promise<ShopProcess> {
    await this.end();
    return ShopProcess.start(this.role, this.port);
  }
}
