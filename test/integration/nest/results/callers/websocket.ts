import { once } from 'node:events';
import { NestFactory } from '@nestjs/core';
import { WsAdapter } from '@nestjs/platform-ws';
import { SubscribeMessage, WebSocketGateway } from '@nestjs/websockets';
import { WebSocket } from 'ws';
import { APPLICATION_OPTIONS, createModule } from './application.js';
import { type Caller, COMMON_KINDS } from './caller.js';

async function sendMessage(url: string): Promise<string> {
  const client = new WebSocket(url);
  try {
    await once(client, 'open');
    client.send(JSON.stringify({ event: 'pay', data: {} }));
    const [reply] = (await once(client, 'message')) as [Buffer];
    expect(JSON.parse(reply.toString())).not.toMatchObject({ event: 'exception' });
    return reply.toString();
  } finally {
    client.terminate();
  }
}

export const webSocket: Caller = {
  name: 'WebSocket',
  role: 'reader',
  kinds: [...COMMON_KINDS, 'array of Promises'],
  getDecorators: () => [SubscribeMessage('pay')],
  async start(handler, { imports, providers }) {
    WebSocketGateway()(handler);
    const app = await NestFactory.create(
      createModule({ imports, providers: [...providers, handler] }),
      APPLICATION_OPTIONS,
    );
    app.useWebSocketAdapter(new WsAdapter(app));
    await app.listen(0, '127.0.0.1');
    const url = (await app.getUrl()).replace('http', 'ws');
    return { app, call: () => sendMessage(url), close: () => app.close() };
  },
};
