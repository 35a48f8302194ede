import { jest } from '@jest/globals';
import { Controller, Logger, Module, type ModuleMetadata, SetMetadata } from '@nestjs/common';
import { ModulesContainer, NestFactory } from '@nestjs/core';
import { Module as ModuleRecord } from '@nestjs/core/injector/module.js';
import { CqrsModule, EventBus } from '@nestjs/cqrs';
import { EventEmitter2, EventEmitterModule } from '@nestjs/event-emitter';
import { EventPattern, ServerKafka, ServerRMQ, ServerTCP } from '@nestjs/microservices';
import { Locked, LockModule, memory } from 'nestjs-locked';
import { boot } from '../../support/nest/application.js';
import { IS_NESTJS_10, NO_SERVER_LIST } from '../../support/nestjs-version.js';
import { refusalOf } from '../../support/refusal-of.js';

// Each test imitates a future version by taking one member away from the installed packages.
describe('a missing internal of NestJS', () => {
  let warnings: string[];
  const restores: (() => void)[] = [];

  beforeEach(() => {
    warnings = [];
    jest.spyOn(Logger.prototype, 'warn').mockImplementation((message: unknown) => void warnings.push(String(message)));
  });
  afterEach(() => {
    jest.restoreAllMocks();
    for (const restore of restores.splice(0)) restore();
  });

  function remove(object: object, name: string): void {
    let target = object;
    while (!Object.hasOwn(target, name)) target = Object.getPrototypeOf(target) as object;
    const descriptor = Object.getOwnPropertyDescriptor(target, name)!;
    restores.push(() => Object.defineProperty(target, name, descriptor));
    Reflect.deleteProperty(target, name);
  }

  async function start(metadata: ModuleMetadata = {}): Promise<void> {
    await (await boot(metadata)).close();
  }

  /** The server is created, but does not connect to a broker. */
  async function addServer(strategy: ServerKafka | ServerRMQ | ServerTCP): Promise<void> {
    @Module({ imports: [LockModule.forRoot({ backend: memory() })] })
    class App {}
    const app = await NestFactory.create(App, { logger: false });
    app.connectMicroservice({ strategy });
    await app.close();
  }

  @Controller()
  class Orders {
    @EventPattern('paid')
    @Locked('order:<id>')
    onPaid(id: string): Promise<string> {
      return Promise.resolve(id);
    }
  }

  it('causes no warning with the installed versions', async () => {
    await start({ imports: [CqrsModule.forRoot(), EventEmitterModule.forRoot()], controllers: [Orders] });
    for (const server of [new ServerKafka({}), new ServerRMQ({ noAck: false }), new ServerTCP({})])
      await addServer(server);
    expect(warnings).toEqual(IS_NESTJS_10 ? [expect.stringMatching(NO_SERVER_LIST)] : []);
  });

  it('causes a warning for the distance of modules', async () => {
    const prototype: { distance: unknown } = ModuleRecord.prototype;
    jest.spyOn(prototype, 'distance', 'get').mockReturnValue(undefined);
    await start();
    expect(warnings).toEqual([expect.stringMatching(/`Module\.distance`.* shut down/)]);
  });

  it('causes a warning for the list of servers, if a message handler is locked', async () => {
    if (!IS_NESTJS_10) remove(ModulesContainer.prototype, 'getRpcTargetRegistry');
    await start();
    expect(warnings).toEqual([]);
    await start({ controllers: [Orders] });
    expect(warnings).toEqual([expect.stringMatching(NO_SERVER_LIST)]);
    expect(warnings[0]).toMatch(/`gracefulShutdown: true`, and end your streams .* without a limit/);
  });

  /** A BullMQ processor whose base class has no `worker`. */
  @SetMetadata('bullmq:processor_metadata', { name: 'orders' })
  class Processor {}

  describe.each<[string, ModuleMetadata, () => void, RegExp]>([
    [
      'EventEmitter2._on',
      { imports: [EventEmitterModule.forRoot()] },
      () => remove(EventEmitter2.prototype, '_on'),
      /unsafe.* `reentrant: false`/,
    ],
    [
      'EventBus.subject$',
      { imports: [CqrsModule.forRoot()] },
      () => remove(EventBus.prototype, 'subject$'),
      /unsafe.* `reentrant: false`/,
    ],
    ['WorkerHost.worker', { providers: [Processor] }, () => undefined, /close the workers/],
  ])('%s, without which a lock is unsafe', (member, metadata, removeMember, advice) => {
    beforeEach(removeMember);

    it('fails the startup', async () => {
      const startup = start(metadata);
      await expect(startup).rejects.toMatchObject(refusalOf('module-missing-internal'));
      await expect(startup).rejects.toThrow(member);
    });

    it('first advises another version, because the workaround does not end the refusal', async () => {
      await expect(start(metadata)).rejects.toThrow(/Use a version that has it.* If you allow this ID, /);
    });

    it('only causes a warning if the risk is accepted', async () => {
      const app = await boot(metadata, { backend: memory(), strict: { allow: ['module-missing-internal'] } });
      await app.close();
      expect(warnings).toEqual([expect.stringContaining(member)]);
      expect(warnings[0]).toMatch(advice);
    });
  });

  it.each(['groupId', 'brokers', 'client', 'consumer', 'handleMessage'])(
    'causes a warning for `%s` of a Kafka server that starts at the end',
    async (member) => {
      const servers = [{}, { subscribe: { fromBeginning: true } }, { run: { autoCommit: false } }].map(
        (options) => new ServerKafka(options),
      );
      for (const server of servers) if (member in server) remove(server, member);
      for (const server of servers) await addServer(server);
      // NestJS 10 does not list its servers, so they are neither tracked nor checked.
      expect(warnings).toEqual(
        IS_NESTJS_10 ? [] : [expect.stringMatching(`\`ServerKafka.${member}\`.* fromBeginning`)],
      );
    },
  );

  it.each(['noAck', 'setupChannel', 'handleMessage', 'getHandlerByPattern'])(
    'causes a warning for `%s` of a RabbitMQ server with manual ack',
    async (member) => {
      const servers = [{ noAck: false }, { noAck: true }, {}].map((options) => new ServerRMQ(options));
      for (const server of servers) while (member in server) remove(server, member);
      for (const server of servers) await addServer(server);
      expect(warnings).toEqual(IS_NESTJS_10 ? [] : [expect.stringMatching(`\`ServerRMQ.${member}\`.* unacked`)]);
    },
  );
});
