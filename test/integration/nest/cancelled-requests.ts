import { once } from 'node:events';
import type { Server } from 'node:http';
import http2 from 'node:http2';
import { type AddressInfo, connect, type Socket } from 'node:net';

/** Sends a request, and returns a function that cancels it and resolves when the server has noticed. */
type Client = (server: Server, path: string) => Promise<() => Promise<void>>;

const getPort = (server: Server): number => (server.address() as AddressInfo).port;

/** @param before an earlier request on the same connection */
export const overHttp1 =
  (before = ''): Client =>
  async (server, path) => {
    const client = connect(getPort(server), '127.0.0.1');
    client.write(`${before}GET ${path} HTTP/1.1\r\nHost: shop\r\n\r\n`);
    const [socket] = (await once(server, 'connection')) as [Socket];
    return async () => {
      client.destroy();
      await new Promise((resolve) => socket.once('close', resolve));
    };
  };

export const overHttp2 =
  (method: string, code: number): Client =>
  async (server, path) => {
    const session = http2.connect(`http://127.0.0.1:${String(getPort(server))}`);
    const request = session.request({ ':method': method, ':path': path }, { endStream: true });
    const [stream] = (await once(server, 'stream')) as [http2.ServerHttp2Stream];
    return async () => {
      request.close(code);
      await once(stream, 'close');
      session.destroy();
    };
  };

/** A request that the server must leave open, so that a later one waits behind it. */
export const UNANSWERED = 'GET /unanswered HTTP/1.1\r\nHost: shop\r\n\r\n';
