import { once } from 'node:events';
import { get, type IncomingMessage, type ServerResponse } from 'node:http';
import { PassThrough } from 'node:stream';
import { Controller, Get, Res } from '@nestjs/common';
import { Locked } from 'nestjs-locked';
import { serve, until } from '../../support/nest/application.js';

const VIEWERS = 8;
const feed = new PassThrough();

@Controller()
class Broadcast {
  @Get()
  @Locked('viewers')
  watch(@Res() response: ServerResponse): Promise<void> {
    feed.pipe(response);
    response.flushHeaders();
    return Promise.resolve();
  }

  @Get('added-listeners')
  @Locked('viewers')
  countAddedListeners(@Res() response: ServerResponse): Promise<void> {
    const count = (): number => response.listenerCount('close') + response.listenerCount('finish');
    const before = count();
    response.emit('pipe', new PassThrough());
    response.end(String(count() - before));
    return Promise.resolve();
  }
}

it('the check for a piped response adds one listener to a shared stream, and leaves none behind', async () => {
  const app = await serve({ controllers: [Broadcast] });
  const url = await app.getUrl();
  const watch = async () => (await once(get(url, { agent: false }), 'response'))[0] as IncomingMessage;
  const viewers = await Promise.all(Array.from({ length: VIEWERS }, watch));
  const listenersWhileWatching = feed.listenerCount('end');
  for (const viewer of viewers) viewer.destroy();
  await until(() => feed.listenerCount('data') === 0);
  await app.close();
  // pipe() adds one for each viewer.
  expect(listenersWhileWatching).toBe(VIEWERS + 1);
  expect(feed.listenerCount('end')).toBe(0);
});

// pipeline() and some middleware bring a response close to the limit at which Node warns about its listeners.
it('the check for a piped response adds no listener to the response', async () => {
  const app = await serve({ controllers: [Broadcast] });
  const response = await fetch(`${await app.getUrl()}/added-listeners`);
  const added = await response.text();
  await app.close();
  expect(added).toBe('0');
});
