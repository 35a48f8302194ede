import { type INestApplicationContext, Injectable, type Provider, type Type } from '@nestjs/common';
import { EventEmitter2, EventEmitterModule, OnEvent } from '@nestjs/event-emitter';
import { ScheduleModule } from '@nestjs/schedule';
import { defer, type Observable } from 'rxjs';
import { DataSource } from 'typeorm';
import { Locked, type LockModuleOptions, LockService, memory } from 'nestjs-locked';
import { boot } from '../../../support/nest/application.js';
import type { Client, Queries } from './clients.fixture.js';

type Work = () => Promise<unknown>;

export const DECLINED = new Error('declined');

export async function deposit(tx: Queries, id = 1): Promise<void> {
  await tx.write(id, (await tx.read(id)) + 1);
}

@Injectable()
class Teller {
  @Locked('account')
  async locked(work: Work): Promise<unknown> {
    return await work();
  }

  @Locked('account')
  observed(work: Work): Observable<unknown> {
    return defer(work);
  }

  @OnEvent('work')
  async onWork(work: Work): Promise<void> {
    await work();
  }
}

@Injectable()
class FencedTeller {
  @Locked('account', { transaction: true })
  async fenced(work: Work): Promise<unknown> {
    return await work();
  }

  @OnEvent('audit')
  @Locked('audit', { transaction: true })
  async onAudit(work: Work): Promise<void> {
    await work();
  }
}

/**
 * Gives each test of the enclosing block an application with default options, whose provider is the client.
 *
 * @param isFenced Whether the application has methods with `transaction`. Prisma is then registered instead of provided.
 */
export function useApplication(open: () => Promise<Client>, isFenced = false, services: Type[] = []) {
  let app: INestApplicationContext;
  const context = {
    client: undefined as unknown as Client,
    get locks() {
      return app.get(LockService);
    },
    get teller() {
      return app.get(Teller);
    },
    get fencedTeller() {
      return app.get(FencedTeller);
    },
    get events() {
      return app.get(EventEmitter2);
    },
    get: <T>(service: Type<T>) => app.get<T>(service),
    async restart(options: Partial<LockModuleOptions>, extra: Provider[] = []): Promise<void> {
      await app.close();
      await start(options, extra);
    },
  };

  async function start(options: Partial<LockModuleOptions> = {}, extra: Provider[] = []): Promise<void> {
    const { provider } = context.client;
    const providers: Provider[] = isFenced ? [Teller, FencedTeller, ...extra] : [Teller, ...extra];
    providers.push(...services);
    if ('createQueryRunner' in provider) providers.push({ provide: DataSource, useValue: provider });
    else if (!isFenced) providers.push({ provide: 'prisma', useValue: provider });

    const registered = isFenced ? context.client.register() : {};
    // A test runs its jobs with runJob().
    const schedules = ScheduleModule.forRoot({ intervals: false });
    const metadata = { imports: [EventEmitterModule.forRoot(), schedules], providers };
    app = await boot(metadata, { backend: memory(), ...registered, ...options });
  }

  beforeAll(async () => {
    context.client = await open();
  }, 600_000);
  beforeEach(() => start());
  afterEach(() => app.close());
  afterAll(() => context.client.close());

  return context;
}
