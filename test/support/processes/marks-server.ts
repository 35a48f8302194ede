import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import type { MarkStore } from '../../../lib/core/contract/marks.js';

export interface MarksServer {
  readonly url: string;
  stop(): Promise<void>;
}

/** Serves this process's in-memory marks to other local processes over HTTP. */
export async function serveMarks(marks: MarkStore): Promise<MarksServer> {
  const server = createServer((request, response) => {
    void (async () => {
      const [method, ...args] = (await json(request)) as ['read' | 'replace', ...unknown[]];
      // JSON encodes `undefined` in an array as `null`.
      const result = await marks[method](...(args.map((value) => value ?? undefined) as [string, string, string]));
      response.end(JSON.stringify(result));
    })();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return {
    url: `http://127.0.0.1:${String((server.address() as AddressInfo).port)}`,
    stop: async () => {
      server.closeAllConnections();
      await new Promise((resolve) => server.close(resolve));
    },
  };
}
