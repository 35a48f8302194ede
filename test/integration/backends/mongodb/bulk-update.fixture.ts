import { randomUUID } from 'node:crypto';
import { jest } from '@jest/globals';
import { type CommandStartedEvent, Db, type Document, MongoClient, type MongoClientOptions } from 'mongodb';
import type { SwapRequest, SwapResult } from '../../../../lib/backends/compare-and-swap/index.js';
import type { HintedSwapRequest } from '../../../../lib/backends/compare-and-swap/batch.hints.js';
import type { MongodbLockOptions } from '../../../../lib/backends/mongodb/index.js';
import type { LockDocument } from '../../../../lib/backends/mongodb/lock.document.js';
import { MongodbAdapter } from '../../../../lib/backends/mongodb/mongodb.adapter.js';
import { createSource } from '../../../../lib/backends/mongodb/mongodb.options.js';

/** The number of simultaneous requests that an idle adapter sends alone. */
export const LONE_REQUESTS = 31;
const FILLER = 'lock:filler:';

export interface BatchServer {
  readonly url: string;
  readonly adminUrl: string;
  stop(): Promise<void>;
}

export const times = <T>(length: number, create: (index: number) => T): T[] =>
  Array.from({ length }, (_, index) => create(index));

/** A swap that creates a record. */
export function creation(id = `lock:${randomUUID()}`): SwapRequest {
  return { id, expectedVersion: undefined, version: randomUUID(), text: `text of ${id}`, ttlMs: 600_000 };
}

/** A swap that replaces the record of `previous`. */
export function successorOf(previous: SwapRequest): SwapRequest {
  return { ...previous, expectedVersion: previous.version, version: randomUUID(), text: `after ${previous.text}` };
}

export const outcomesOf = (results: readonly SwapResult[]): string[] => results.map(({ outcome }) => outcome);

/** Lets `intercept` decide when and how often the next batch is sent to the real server. */
export function interceptBatch(
  intercept: (send: () => Promise<Document>, options: unknown) => Promise<Document>,
): void {
  const original = Reflect.get(Db.prototype, 'command');
  const spy = jest.spyOn(Db.prototype, 'command').mockImplementation(function (this: Db, command, options) {
    const send = () => original.call(this, command, options);
    if (!('update' in command)) return send();
    spy.mockRestore();
    return intercept(send, options);
  });
}

/** Runs `write` between the next batch and its `find`. */
export function afterNextBatch(write: () => Promise<unknown>): void {
  interceptBatch(async (send) => {
    const reply = await send();
    await write();
    return reply;
  });
}

/** An adapter whose commands are recorded, and whose requests can be put behind enough others to start a batch. */
export class WatchedAdapter {
  readonly commands: CommandStartedEvent[] = [];

  constructor(
    readonly adapter: MongodbAdapter,
    client: MongoClient,
  ) {
    client.on('commandStarted', (event) => {
      const id = (event.command['query'] as { _id: string } | undefined)?._id;
      if (event.commandName !== 'hello' && !id?.startsWith(FILLER)) this.commands.push(event);
    });
  }

  /** Returns the names of the commands since the previous call, without `hello` and the lone fillers. */
  takeCommands(): string[] {
    return this.commands.splice(0).map(({ commandName }) => commandName);
  }

  swapUnderLoad(requests: readonly SwapRequest[]) {
    return this.underLoad(() => requests.map((request) => this.adapter.swap(request)));
  }

  renewUnderLoad(requests: readonly SwapRequest[]) {
    return this.underLoad(
      () => requests.map((request) => this.renew(request)),
      (id) => this.renew(creation(id)),
    );
  }

  /** Sends a swap as the backend sends a renewal. */
  renew(request: SwapRequest) {
    const hinted: HintedSwapRequest = { ...request, isRenewal: true };
    return this.adapter.swap(hinted);
  }

  readUnderLoad(requests: readonly SwapRequest[]) {
    const read = (id: string) => this.adapter.read(id);
    return this.underLoad(() => requests.map(({ id }) => read(id)), read);
  }

  async underLoad<T>(
    send: () => Promise<T>[],
    sendFiller = (id: string): Promise<unknown> => this.adapter.swap(creation(id)),
  ): Promise<T[]> {
    const fillers = times(LONE_REQUESTS, () => sendFiller(FILLER + randomUUID()));
    const [results] = await Promise.all([Promise.all(send()), ...fillers]);
    return results;
  }
}

/** Starts a server for the tests of the enclosing block. */
export function useBatchServer(start: () => Promise<BatchServer>) {
  let server: BatchServer;
  let admin: MongoClient;
  let client: MongoClient;
  /** Stands for another process. */
  let other: MongodbAdapter;
  const resources: { close?(): Promise<unknown> }[] = [];

  async function open(options: MongodbLockOptions): Promise<MongodbAdapter> {
    const adapter = new MongodbAdapter(createSource(options, MongoClient));
    adapter.setOperationTimeout(20_000);
    await adapter.read('lock:');
    return adapter;
  }

  function closeLater<T extends { close?(): Promise<unknown> }>(resource: T): T {
    resources.push(resource);
    return resource;
  }

  const connect = (options?: MongoClientOptions) => new MongoClient(server.url, { ...options, monitorCommands: true });
  const failCommand = (mode: unknown, data?: object) =>
    admin.db('admin').command({ configureFailPoint: 'failCommand', mode, data: { ...data } });

  beforeAll(async () => {
    server = await start();
    admin = new MongoClient(server.adminUrl);
    client = connect();
    other = await open({ client: admin });
  }, 300_000);

  afterEach(async () => {
    jest.restoreAllMocks();
    client.removeAllListeners('commandStarted');
    await failCommand('off');
    for (const resource of resources.splice(0).reverse()) await resource.close?.();
  });

  afterAll(async () => {
    await Promise.all([admin.close(), client.close()]);
    await server.stop();
  });

  return {
    closeLater,
    failCommand,
    url: () => server.url,
    other: () => other,
    documents: () => admin.db().collection<LockDocument>('nestjs_locked'),
    connect: (options: MongoClientOptions) => closeLater(connect(options)),
    watch: async (watched = client, options: MongodbLockOptions = { client: watched }) =>
      new WatchedAdapter(await open(options), watched),
    /** Lets the other process create a record. */
    store: async (request = creation()) => {
      expect(await other.swap(request)).toMatchObject({ outcome: 'applied' });
      return request;
    },
  };
}
