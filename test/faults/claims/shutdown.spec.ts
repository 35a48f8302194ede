import { once } from 'node:events';
import { Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { IoAdapter } from '@nestjs/platform-socket.io';
import { WsAdapter } from '@nestjs/platform-ws';
import { WebSocketGateway } from '@nestjs/websockets';
import { LockModule, LockService } from 'nestjs-locked';
import { io } from 'socket.io-client';
import { WebSocket } from 'ws';
import { Lockers } from '../../support/cli/lockers.js';
import { firstInQuickRun } from '../../support/rounds.js';
import { DEDICATED_BACKENDS, type DedicatedBackend } from '../../support/security/dedicated-backends.js';
import { pollUntil } from '../../support/timing/poll-until.js';

const SOCKET_COUNT = 50;

/** Each socket has two claims, and releases one after the other. */
@WebSocketGateway()
class EditorGateway {
  readonly keys = new Map<object, string[]>();
  readonly errors: unknown[] = [];
  #nextId = 0;

  constructor(private readonly locks: LockService) {}

  async handleConnection(socket: object): Promise<void> {
    const keys = [`doc:${this.#nextId++}`, `doc:${this.#nextId++}`];
    for (const key of keys) await this.locks.claim(key, { owner: 'ann', ttl: '10m' });
    this.keys.set(socket, keys);
  }

  async handleDisconnect(socket: object): Promise<void> {
    try {
      for (const key of this.keys.get(socket) ?? []) await this.locks.releaseClaim(key, 'ann');
    } catch (error) {
      this.errors.push(error);
    }
  }
}

const connectWs = (url: string): Promise<unknown> => once(new WebSocket(url.replace('http', 'ws')), 'open');
const connectIo = (url: string): Promise<void> =>
  new Promise((resolve, reject) => {
    const options = { transports: ['websocket'], reconnection: false, forceNew: true };
    io(url, options).once('connect', resolve).once('connect_error', reject);
  });

describe.each(firstInQuickRun(['redis', 'postgres'] as const))('a shutdown on %s', (name) => {
  const lockers = new Lockers();
  let server: DedicatedBackend;

  beforeAll(async () => void (server = await DEDICATED_BACKENDS[name]()), 120_000);
  afterAll(() => lockers.stop().then(() => server.stop()));

  it.each([
    ['ws', WsAdapter, connectWs],
    ['socket.io', IoAdapter, connectIo],
  ])('lets handleDisconnect() release its claims, with %s', async (_, Adapter, connect) => {
    @Module({ imports: [LockModule.forRoot({ backend: server.url })], providers: [EditorGateway] })
    class AppModule {}
    const app = await NestFactory.create(AppModule, { logger: ['error'] });
    await app.useWebSocketAdapter(new Adapter(app)).listen(0, '127.0.0.1');
    const gateway = app.get(EditorGateway);
    try {
      for (let i = 0; i < SOCKET_COUNT; i++) await connect(await app.getUrl());
      await pollUntil('every socket has its claims', async () => gateway.keys.size === SOCKET_COUNT);
    } finally {
      await app.close();
    }

    const claims = await (await lockers.open(server.url)).getClaims([...gateway.keys.values()].flat());
    expect([claims.filter(Boolean).length, gateway.errors[0]]).toEqual([0, undefined]);
  });
});
