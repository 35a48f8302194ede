import { randomUUID } from 'node:crypto';
import { mongodb } from '../../../../lib/backends/mongodb/index.js';
import { describeBurst } from '../../../support/fixtures/describe-burst.js';
import { startMongodb, withMongodb } from '../../../support/servers/mongodb-server.js';
import type { Server } from '../../../support/servers/start-server.js';

const collection = `burst_${randomUUID()}`;
let server: Server;

beforeAll(async () => {
  server = await startMongodb();
}, 300_000);

afterAll(async () => {
  await withMongodb(server.url, (client) => client.db().dropCollection(collection));
  await server.stop();
}, 60_000);

describeBurst(() => mongodb({ url: server.url, collection }));
