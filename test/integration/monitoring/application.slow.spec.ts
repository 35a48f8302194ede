import { once } from 'node:events';
import {
  type CallHandler,
  Controller,
  type ExecutionContext,
  Get,
  Global,
  Injectable,
  Module,
  type NestInterceptor,
} from '@nestjs/common';
import { APP_INTERCEPTOR } from '@nestjs/core';
import { ClientProxyFactory, EventPattern, Payload, Transport } from '@nestjs/microservices';
import { Cron, ScheduleModule } from '@nestjs/schedule';
import { Test } from '@nestjs/testing';
import { from, lastValueFrom } from 'rxjs';
import request from 'supertest';
import { Leader, type Lease, Locked, LockModule, LockService, memory, UseLock } from 'nestjs-locked';
import { LockOpenTelemetryModule } from 'nestjs-locked/opentelemetry';
import { allowWarnings } from '../../support/allow-warnings.js';
import { type Exporter, EXPORTERS } from '../../support/metric-exporters.js';
import { boot, serve, until } from '../../support/nest/application.js';
import { TcpProxy } from '../../support/proxy/tcp-proxy.js';
import { startServer } from '../../support/servers/start-server.js';
import { inSpan, lockedCallPaths, recordSpans } from '../../support/span-recorder.js';
import { pollUntil } from '../../support/timing/poll-until.js';
import { freePorts } from '../../support/free-ports.js';

allowWarnings(/^NESTJS_LOCKED_METRICS .* no meter provider/);

@Controller()
class Orders {
  @Get('locked')
  @Locked('order')
  async locked(): Promise<void> {
    await inSpan('work');
  }

  @Get('use-lock')
  @UseLock(() => 'order')
  async useLock(): Promise<void> {
    await inSpan('work');
  }

  @Locked((id: string) => `refund:${id}`)
  async refund(_id: string): Promise<void> {}

  @EventPattern('paid')
  @Locked('order:<event.order>')
  async onPaid(@Payload() event: { order: string; id: string }): Promise<void> {
    await inSpan(`work ${event.id}`);
  }

  @EventPattern('viewed')
  @Locked('order:<event.order>', { wait: '20ms', onBusy: 'skip', label: 'viewed' })
  async onViewed(@Payload() event: { order: string }): Promise<void> {
    await inSpan(event.order);
  }
}

@Injectable()
class Tasks {
  @Cron('0 0 1 1 *')
  @Locked('settle', { once: 'tick' })
  async settle(): Promise<void> {}

  @Leader('feed', { backend: 'ledger' })
  async follow(lease: Lease): Promise<void> {
    await once(lease.signal, 'abort');
  }
}

/** Opens a span for each request or event, as the instrumentation of a transport does. */
class RequestSpan implements NestInterceptor {
  intercept(context: ExecutionContext, next: CallHandler) {
    const name = context.getType() === 'rpc' ? context.switchToRpc().getData<{ id: string }>().id : 'request';
    return from(inSpan(name, () => lastValueFrom(next.handle(), { defaultValue: undefined })));
  }
}

const spans = recordSpans();
const traced = { controllers: [Orders], providers: [{ provide: APP_INTERCEPTOR, useClass: RequestSpan }] };

describe.each(EXPORTERS)('an application with %s', (_name, createExporter) => {
  it('starts the metrics of every decorator at zero, on every backend', async () => {
    const exporter = createExporter();
    const app = await boot(
      { imports: [exporter.createModule(), ScheduleModule.forRoot()], controllers: [Orders], providers: [Tasks] },
      { backends: { default: memory(), ledger: memory() } },
    );
    try {
      const scrape = await exporter.scrape();
      for (const lock of ['order', 'order:<event.order>', 'Orders.useLock', 'Orders.refund']) {
        const labels = { backend: 'default', lock, role: 'call' };
        expect(scrape.values('refused_total', { ...labels, code: 'LOCK_TIMEOUT' })).toEqual([0]);
        expect(scrape.values('lost_total', { ...labels, reason: 'expired' })).toEqual([0]);
        expect(scrape.values('held', labels)).toEqual([0]);
      }
      expect(scrape.values('calls_total', { lock: 'settle', role: 'job' })).toEqual([0]);
      expect(scrape.values('job_overdue_seconds', { lock: 'settle' })).toEqual([0]);
      await until(() => app.get(LockService).on('ledger').leads('feed'));
      expect((await exporter.scrape()).values('leader', { backend: 'ledger', lock: 'feed' })).toEqual([1]);
    } finally {
      await app.close();
    }
  });

  it('keeps two applications separate, and detaches when one closes', async () => {
    const [first, second] = [createExporter(), createExporter()];
    const start = (exporter: Exporter) => boot({ imports: [exporter.createModule()], controllers: [Orders] });
    const [firstApp, secondApp] = [await start(first), await start(second)];
    await firstApp.get(Orders).refund('1');
    const lease = await firstApp.get(LockService).acquire('a');
    const countCalls = async (exporter: Exporter) =>
      (await exporter.scrape()).values('calls_total', { lock: 'Orders.refund' });
    expect([await countCalls(first), await countCalls(second)]).toEqual([[1], [0]]);
    await lease.release();
    await firstApp.close();
    // The last scrape saw the lease. OpenTelemetry would keep exporting that value if it were not reset.
    expect((await first.scrape()).values('held').filter(Boolean)).toEqual([]);
    await secondApp.get(Orders).refund('1');
    expect(await countCalls(second)).toEqual([1]);
    await secondApp.close();
  });

  it('counts a lock in onModuleInit() of a global module', async () => {
    @Global()
    @Module({})
    class Migrations {
      constructor(private readonly locks: LockService) {}

      async onModuleInit(): Promise<void> {
        await this.locks.once('migrate', { label: 'migrate' }, () => 1);
      }
    }
    const exporter = createExporter();
    const app = await boot({ imports: [Migrations, exporter.createModule()] });
    const scrape = await exporter.scrape();
    await app.close();
    expect(scrape.values('calls_total', { lock: 'migrate', role: 'once' })).toEqual([1]);
  });
});

describe('an application on Redis', () => {
  it('answers scrapes when Redis is unreachable, and counts the refusal', async () => {
    const server = await startServer('redis');
    const proxy = await TcpProxy.start(server.url);
    const exporters = EXPORTERS.map(([, createExporter]) => createExporter());
    const app = await boot({ imports: exporters.map((exporter) => exporter.createModule()) }, { backend: proxy.url });
    try {
      proxy.refuse();
      proxy.cut();
      await expect(app.get(LockService).using('a', () => 1)).rejects.toMatchObject({ code: 'LOCK_BACKEND' });
      await pollUntil('both exporters report the outage', async () => {
        const scrapes = await Promise.all(exporters.map((exporter) => exporter.scrape()));
        for (const scrape of scrapes) expect(scrape.values('refused_total', { code: 'LOCK_BACKEND' })).toEqual([1]);
        return scrapes.every((scrape) => scrape.values('backend_up')[0] === 0);
      });
    } finally {
      await proxy.heal();
      await app.close();
      await proxy.close();
      await server.stop();
    }
  });
});

describe('the spans of an application', () => {
  it.each([
    ['@Locked', '/locked', 'order'],
    ['@UseLock', '/use-lock', 'Orders.useLock'],
  ])('nest the handler inside the hold with %s', async (_name, path, label) => {
    const app = await serve({ ...traced, imports: [LockOpenTelemetryModule.forRoot()] });
    try {
      await request(app.getHttpServer()).get(path).expect(200);
      expect(spans.paths()).toEqual(lockedCallPaths('request', label));
    } finally {
      await app.close();
    }
  });

  it('keep their parent for events in the backlog, which also count as waiting or refused', async () => {
    const exporter = EXPORTERS[0][1]();
    const imports = [
      LockModule.forRoot({ backend: memory() }),
      LockOpenTelemetryModule.forRoot(),
      exporter.createModule(),
    ];
    const module = await Test.createTestingModule({ ...traced, imports }).compile();
    const [port = 0] = await freePorts(1);
    const tcp = { transport: Transport.TCP as const, options: { host: '127.0.0.1', port } };
    const service = module.createNestMicroservice(tcp);
    await service.listen();
    const client = ClientProxyFactory.create(tcp);
    const emit = (pattern: string, id: string) =>
      lastValueFrom(client.emit(pattern, { order: '7', id }), { defaultValue: null });
    const label = 'order:<event.order>';
    const read = async (name: string, labels: Record<string, string>) =>
      (await exporter.scrape()).values(name, labels)[0];
    try {
      const lease = await service.get(LockService).acquire('order:7');
      for (const id of ['paid 1', 'paid 2']) await emit('paid', id);
      await until(async () => (await read('waiting', { lock: label })) === 2);
      await emit('viewed', 'viewed');
      await until(async () => (await read('refused_total', { lock: 'viewed', code: 'LOCK_TIMEOUT' })) === 1);
      await lease.release();
      await until(() => spans.named('paid 2').length > 0 && spans.named('paid 1').length > 0);
      expect(spans.paths().filter((path) => path.startsWith('paid'))).toEqual(
        ['paid 1', 'paid 2'].flatMap((id) => lockedCallPaths(id, label, `work ${id}`)),
      );
      // The second event reached the Locker only after the release, but its wait began before the third event was refused.
      const toMs = ([seconds, nanoseconds]: readonly [number, number]) => seconds * 1e3 + nanoseconds / 1e6;
      const waitStarts = spans.named(`lock wait ${label}`).map(({ startTime }) => toMs(startTime));
      expect(Math.max(...waitStarts)).toBeLessThan(toMs(spans.named('viewed')[0]!.endTime) - 10);
    } finally {
      client.close();
      await service.close();
    }
  });
});
