import { once } from 'node:events';
import { IncomingMessage, type Server, ServerResponse } from 'node:http';
import { type AddressInfo, connect, Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { jest } from '@jest/globals';
import type { INestApplication } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import request from 'supertest';
import { GatewayModule } from '../../sample-app/src/gateway/gateway.module.js';
import {
  MAX_SKIPPED_TURNS,
  MAX_WAITING,
  ORDERS_PER_TURN,
  useWaitingRoom,
  WaitingRoom,
} from '../../sample-app/src/gateway/waiting-room.js';
import { WorkerPool } from '../../sample-app/src/gateway/worker-pool.service.js';
import { ORDER } from '../support/fixtures/shop.fixture.js';
import { pollUntil } from '../support/timing/poll-until.js';

const range = (length: number) => Array.from({ length }, (_, i) => i);

describe('the turns of a waiting room', () => {
  function fillRoom(orders: number) {
    const room = new WaitingRoom();
    const admitted: number[] = [];
    for (const n of range(orders))
      room.enter(new ServerResponse(new IncomingMessage(new Socket())), () => admitted.push(n));
    return { room, admitted };
  }

  it('admit a few orders each, in the order of arrival', async () => {
    const { admitted } = fillRoom(2 * ORDERS_PER_TURN);
    await nextTurn();
    expect(admitted).toEqual(range(ORDERS_PER_TURN));
    await nextTurn();
    expect(admitted).toEqual(range(2 * ORDERS_PER_TURN));
  });

  it('go to new connections first, but not forever', async () => {
    const { room, admitted } = fillRoom(1);
    for (let turn = 0; turn <= MAX_SKIPPED_TURNS; turn++) {
      expect(admitted).toEqual([]);
      room.recordConnection();
      await nextTurn();
    }
    expect(admitted).toEqual([0]);
  });
});

describe('a gateway whose waiting room is full', () => {
  let gateway: INestApplication<Server>;
  let url: string;
  let buyers: Socket[];
  let responses: ServerResponse[];
  let heldTurn: jest.Spied<typeof setImmediate>;

  /** Sends an order on its own connection, and resolves when the gateway has read it. */
  async function sendOrder(): Promise<void> {
    const server = gateway.getHttpServer();
    const received = once(server, 'request');
    const body = JSON.stringify(ORDER);
    const headers = ['Host: shop', 'Connection: close', 'Content-Type: application/json'];
    const buyer = connect((server.address() as AddressInfo).port, '127.0.0.1');
    buyer.write(['POST /orders HTTP/1.1', ...headers, `Content-Length: ${body.length}`, '', body].join('\r\n'));
    buyers.push(buyer);
    const [, response] = (await received) as [IncomingMessage, ServerResponse];
    responses.push(response);
  }

  /** Lets the room take its turns. */
  function resume(): void {
    const [takeTurn] = heldTurn.mock.calls[0] as [() => void];
    takeTurn();
  }

  const readStatus = async (buyer: Socket) => Number((await text(buyer)).split(' ')[1]);
  const imitateWorkers = () => jest.spyOn(gateway.get(WorkerPool), 'send').mockResolvedValue('sold');

  beforeEach(async () => {
    gateway = await NestFactory.create(GatewayModule, { logger: false });
    useWaitingRoom(gateway);
    await gateway.listen(0, '127.0.0.1');
    url = await gateway.getUrl();
    buyers = [];
    responses = [];
    // Holds back the room's first turn, so that the room fills however slowly the orders arrive.
    heldTurn = jest.spyOn(globalThis, 'setImmediate').mockReturnValueOnce({} as NodeJS.Immediate);
    while (buyers.length < MAX_WAITING) await sendOrder();
  });

  afterEach(async () => {
    jest.restoreAllMocks();
    for (const buyer of buyers) buyer.destroy();
    await gateway.close();
  });

  it('refuses an order without parsing it, answers reads, and then serves those that wait', async () => {
    const send = imitateWorkers();
    await request(url)
      .post('/orders')
      .type('json')
      .send('{ not JSON')
      .expect('Retry-After', /^[1-5]$/)
      .expect(503, { statusCode: 503, error: 'Service Unavailable', message: 'Too many orders are waiting.' });
    expect(send).not.toHaveBeenCalled();
    await request(url).get('/stock/lamp').expect(200);

    resume();
    expect(await Promise.all(buyers.map(readStatus))).toEqual(buyers.map(() => 201));
    await request(url).post('/orders').send(ORDER).expect(201);
  });

  it('gives the place of a buyer who disconnects to another, and does not place that order', async () => {
    const send = imitateWorkers();
    buyers.shift()!.destroy();
    await pollUntil('the gateway has noticed the disconnection', async () => responses[0]!.closed);
    await sendOrder();

    resume();
    expect(await Promise.all(buyers.map(readStatus))).toEqual(buyers.map(() => 201));
    expect(send).toHaveBeenCalledTimes(MAX_WAITING);
  });

  it('answers every waiting order when it shuts down', async () => {
    const closed = gateway.close();
    await pollUntil('the gateway has stopped listening', async () => !gateway.getHttpServer().listening);

    resume();
    expect(await Promise.all(buyers.map(readStatus))).toEqual(buyers.map(() => 503));
    await closed;
  });
});
