import { type INestApplication, Module, type ModuleMetadata, type OnApplicationShutdown } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { LockModule, type LockModuleOptions, LockService } from 'nestjs-locked';
import { type DatabaseClient, Lists } from './clients/database-client.js';
import { MAX_IDS, type Program, type Role } from './programs/program.js';
import { Gate, SteppingConnection } from './run.js';

// Only a jump of the clock reaches these. A jump to `maxHold` must stay within the lease. In a stall, the renewal must be due
// before any `maxHold`, including the sample's 30 s, or the loss would have the other reason.
export const LEASE_MS = 80_000;
export const MAX_HOLD_MS = 60_000;

export interface Grant {
  readonly key: string;
  readonly id: string;
  readonly token: string;
}

type Content = Pick<Program, 'module' | 'start'>;

/** Holds a shutdown after the drain, when the database is still connected and locks can still be acquired. */
class SlowModule implements OnApplicationShutdown {
  readonly drained = new Gate();
  readonly finished = new Gate();

  async onApplicationShutdown(): Promise<void> {
    this.drained.open();
    await this.finished.opened;
  }
}

/** An instance of an application that contains the program. */
export class Application {
  #closing: Promise<void> | undefined;

  private constructor(
    readonly nest: INestApplication,
    private readonly program: Content,
  ) {}

  static start(url: string, client: DatabaseClient, program: Program, role: Role): Promise<Application> {
    return Application.startModule(url, client.lockOptions, program, {
      imports: client.getImports(url, { Client: SteppingConnection, application_name: role, max: MAX_IDS }),
      providers: [{ provide: Lists, useClass: client.lists }],
    });
  }

  /** @param database What the database client adds to the module. */
  static async startModule(
    url: string,
    options: Partial<LockModuleOptions>,
    program: Content,
    database: ModuleMetadata = {},
  ): Promise<Application> {
    const { imports = [], providers = [], controllers = [] } = program.module;
    // With the default `shutdown.wait` of 1 s, a busy machine could time out a call that waits for the rival.
    const limits = { lease: LEASE_MS, maxHold: MAX_HOLD_MS, shutdown: { wait: 15_000, drain: 0 } };
    @Module({
      imports: [
        ...(database.imports ?? []),
        LockModule.forRoot({ backend: url, strict: { allow: ['job-not-due'] }, ...options, ...limits }),
        ...imports,
      ],
      providers: [SlowModule, ...(database.providers ?? []), ...providers],
      controllers,
    })
    class AppModule {}
    const nest = await NestFactory.create(AppModule, { logger: false, abortOnError: false });
    await program.start?.(nest);
    return new Application(await nest.init(), program);
  }

  get locks(): LockService {
    return this.nest.get(LockService);
  }

  async listGrants(): Promise<Grant[]> {
    const { locks } = await this.locks.list();
    return locks.flatMap(({ key, holders }) => holders.map(({ id, token }) => ({ key, id, token })));
  }

  canRun({ module, start }: Program): boolean {
    return module === this.program.module && start === this.program.start;
  }

  /** Resolves when the shutdown has stopped the running calls. It continues in {@link close}. */
  async beginShutdown(): Promise<void> {
    const { drained } = this.nest.get(SlowModule);
    await Promise.race([drained.opened, (this.#closing ??= this.nest.close())]);
  }

  async close(): Promise<void> {
    this.nest.get(SlowModule).finished.open();
    await (this.#closing ??= this.nest.close());
  }
}
