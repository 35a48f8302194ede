import { EventEmitter, once } from 'node:events';
import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { type LockModuleOptions, Locker } from 'nestjs-locked';
import { redis } from 'nestjs-locked/redis';
import { Child } from '../../support/processes/child.js';
import { TcpProxy } from '../../support/proxy/tcp-proxy.js';
import { type Server, startServer } from '../../support/servers/start-server.js';
import { allowWarnings } from '../../support/allow-warnings.js';

// The clients of NestJS log the state of their connections to the brokers.
allowWarnings(/\[Client\w+\]/);

const CONSUMER_SCRIPT = 'test/faults/messages/consumer.child.mjs';
const WORKER_SCRIPT = 'test/faults/messages/worker.child.mjs';
export const TEST_TIMEOUT_MS = 180_000;
export const DROPPED_LINE = /^Orders.handle: (\d+) messages? dropped/;
/** Consumers that report nothing for this long have stalled. */
const STALL_MS = 45_000;
/**
 * Consumers write their events to this pipe synchronously, as lines of JSON. `process.send()` would queue a burst in the
 * consumer, and lose it when NestJS ends the process after a shutdown.
 */
const REPORTS_FD = 3;

export interface Order {
  readonly id: number;
  /** The lock key. A message without it is invalid. */
  readonly order?: string;
  readonly workMs?: number;
  /** How the handler acks: not at all, this message (default), or all messages up to this one. */
  readonly ack?: 'none' | 'one' | 'all';
  /** The Observable stops between two periods of `workMs`, until the test calls {@link Fleet.resume}. */
  readonly pauses?: boolean;
  /** The Observable fails before its ack, the first time that a consumer runs it. */
  readonly failsOnce?: boolean;
}

/** The ways in which a handler can return an Observable. An undeclared one is not `async`, and has no return type. */
export const OBSERVABLE_FORMS = ['async', 'undeclared Promise', 'undeclared Observable'] as const;

export interface ConsumerConfig {
  readonly transport: 'RMQ' | 'NATS' | 'KAFKA' | 'MQTT' | 'REDIS' | 'TCP' | 'BULLMQ';
  /** The options of the transport. */
  readonly options: object;
  readonly pattern: string;
  readonly decorator?: '@Locked' | '@UseLock';
  /** The options of the decorator. */
  readonly lock?: object;
  readonly module?: Omit<LockModuleOptions, 'backend'>;
  readonly isRequest?: boolean;
  /** Makes the handler do its work and its ack in an Observable. */
  readonly observable?: (typeof OBSERVABLE_FORMS)[number];
  /** A key of OWN_LOGIC in the consumer script. */
  readonly ownLogic?: string;
  readonly settleDelayMs?: number;
}

interface Events {
  ready: object;
  /** `app.close()` has resolved. A consumer calls it when it receives `close` from the test. */
  closed: object;
  /** A Kafka consumer has finished its first fetch, so it has chosen its starting offsets. */
  fetched: object;
  /** RabbitMQ has read the acks that a consumer sent before it received `flush` from the test. */
  flushed: object;
  received: { id: number };
  paused: { id: number };
  failed: { id: number };
  /** `startedAt` is the call of the handler, also if an Observable does the work. */
  processed: { id: number; order: string; startedAt: number; endedAt: number };
  refused: { code: string };
  dropped: { handler: string; code?: string };
  settled: object;
  log: { text: string };
  warning: { id: string };
}

/** Returns `count` messages with consecutive IDs. */
export function orders(count: number, describe: (id: number) => Omit<Order, 'id'>, firstId = 0): Order[] {
  return Array.from({ length: count }, (_, index) => ({ id: firstId + index, ...describe(firstId + index) }));
}

/** The outcome of `sent` messages that were all processed exactly once, and one at a time for each key. */
export const allProcessed = (sent: number) => ({ processed: sent, duplicates: 0, overlaps: 0, dropped: 0 });

/** Consumer processes whose locks are in one Redis, behind a proxy that can simulate an outage. */
export class Fleet {
  readonly #processes: Child[] = [];
  readonly #events: { [Type in keyof Events]?: Events[Type][] } = {};
  readonly #changes = new EventEmitter();

  constructor(
    private readonly proxy: TcpProxy,
    /** Lets the test hold the consumers' keys. */
    readonly locks: Locker,
    private readonly namespace: string,
  ) {}

  /** @param folder the project whose version of the package the consumers use */
  async start(config: ConsumerConfig, count = 2): Promise<void> {
    const module = { backend: this.proxy.url, namespace: this.namespace, ...config.module };
    const script = config.transport === 'BULLMQ' ? WORKER_SCRIPT : CONSUMER_SCRIPT;
    for (let i = 0; i < count; i++) {
      const child = new Child(script, [JSON.stringify({ ...config, module })], {
        stdio: ['inherit', 'inherit', 'inherit', 'pipe', 'ipc'],
      });
      createInterface(child.process.stdio[REPORTS_FD] as Readable).on('line', (line) => this.#record(line));
      this.#processes.push(child);
    }
    await this.waitFor('ready', this.#processes.length);
  }

  get running(): Child[] {
    return this.#processes.filter((child) => child.isRunning);
  }

  get<Type extends keyof Events>(type: Type): Events[Type][] {
    return this.#events[type] ?? [];
  }

  waitFor(type: keyof Events, count: number): Promise<void> {
    return this.waitUntil(`${count} "${type}" events`, () => this.get(type).length >= count);
  }

  async waitUntil(description: string, isDone: () => boolean): Promise<void> {
    while (!isDone()) {
      await once(this.#changes, 'change', { signal: AbortSignal.timeout(STALL_MS) }).catch(() => {
        const logs = this.get('log').map(({ text }) => text.slice(0, 300));
        throw new Error(
          [`Stalled before ${description}: ${JSON.stringify(this.outcome())}`, ...logs.slice(0, 5)].join('\n'),
        );
      });
    }
  }

  outcome(): ReturnType<typeof allProcessed> {
    const runs = this.get('processed').toSorted((a, b) => a.startedAt - b.startedAt);
    const lastEnds = new Map<string, number>();
    let overlaps = 0;
    for (const { order, startedAt, endedAt } of runs) {
      if (startedAt < (lastEnds.get(order) ?? 0)) overlaps++;
      lastEnds.set(order, endedAt);
    }
    const processed = new Set(runs.map(({ id }) => id)).size;
    return { processed, duplicates: runs.length - processed, overlaps, dropped: this.get('dropped').length };
  }

  /** The sum of the counts in the log lines about dropped messages. */
  countDroppedInLog(): number {
    return this.get('log').reduce((sum, { text }) => sum + Number(DROPPED_LINE.exec(text)?.[1] ?? 0), 0);
  }

  /** Makes the lock backend unreachable, calls `during`, and restores the backend `ms` later. */
  async outage(ms: number, during: () => Promise<unknown>): Promise<void> {
    this.proxy.refuse();
    this.proxy.cut();
    await during();
    await sleep(ms);
    await this.proxy.heal();
  }

  /** Lets the Observables of the running consumers continue, now and from now on. */
  resume(): void {
    for (const child of this.running) child.send('resume');
  }

  /**
   * Resolves when RabbitMQ has the acks of the running consumers. Call it once, before their shutdown on NestJS 10, which
   * ends the process without waiting for its channel to close.
   */
  async flushAcks(): Promise<void> {
    const expected = this.get('flushed').length + this.running.length;
    for (const child of this.running) child.send('flush');
    await this.waitFor('flushed', expected);
  }

  /** Signals the running consumers, or the first `count` of them, and resolves when they have exited. */
  async stop(signal: 'SIGTERM' | 'SIGKILL', count = Infinity): Promise<void> {
    await Promise.all(this.running.slice(0, count).map((child) => child.stop(signal)));
  }

  async close(): Promise<void> {
    await this.stop('SIGKILL');
    await this.locks.close({ drain: 0 });
    await this.proxy.close();
  }

  #record(line: string): void {
    const { type, ...details } = JSON.parse(line) as { type: keyof Events };
    ((this.#events[type] ??= []) as object[]).push(details);
    this.#changes.emit('change');
  }
}

/** Gives each test of the file a new Fleet. `name` is unique to the test, for queues, subjects and topics. */
export function useFleet(): { readonly fleet: Fleet; readonly name: string; readonly redisUrl: string } {
  let server: Server;
  let tests = 0;
  const current = {} as { fleet: Fleet; name: string; redisUrl: string };
  beforeAll(async () => {
    server = await startServer('redis');
  }, TEST_TIMEOUT_MS);
  beforeEach(async () => {
    const name = `orders-${process.pid}-${++tests}`;
    const locks = new Locker(redis({ url: server.url }), { namespace: name });
    Object.assign(current, {
      name,
      redisUrl: server.url,
      fleet: new Fleet(await TcpProxy.start(server.url), locks, name),
    });
  });
  afterEach(() => current.fleet.close());
  afterAll(() => server.stop());
  return current;
}
