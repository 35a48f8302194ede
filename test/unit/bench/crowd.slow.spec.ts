import { once } from 'node:events';
import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { MAX_ATTEMPTS, sendCrowd } from '../../../bench/crowd/buyers.js';

/** Sends one buyer to an imitation of the shop. */
async function sendBuyer(answer: (response: ServerResponse, attempt: number) => void) {
  const bodies: string[] = [];
  const server = createServer((request, response) => {
    void text(request).then((body) => answer(response, bodies.push(body)));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  try {
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    const [purchase] = await sendCrowd([url], { sku: 'lamp', buyers: 1, rate: 1 });
    return { bodies, ...purchase! };
  } finally {
    server.close();
  }
}

describe('a buyer of the crowd', () => {
  it('repeats the same order after Retry-After, and counts the pause only in the final time', async () => {
    const { bodies, attempts, final } = await sendBuyer((response, attempt) => {
      if (attempt === 1) response.writeHead(503, { 'Retry-After': '1' }).end();
      else response.writeHead(201).end();
    });

    expect(bodies).toEqual([bodies[0], bodies[0]]);
    expect(attempts.map(({ status }) => status)).toEqual([503, 201]);
    expect(final.status).toBe(201);
    expect(final.ms - attempts[0]!.ms - attempts[1]!.ms).toBeCloseTo(1_000);
    expect(attempts[1]!.ms).toBeGreaterThan(-100);
  });

  it('gives up after a bounded number of attempts', async () => {
    const { bodies, final } = await sendBuyer((response) => response.writeHead(503, { 'Retry-After': '0' }).end());

    expect([bodies.length, final.status]).toEqual([MAX_ATTEMPTS, 503]);
  });
});
