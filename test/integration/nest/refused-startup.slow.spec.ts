import { Child } from '../../support/processes/child.js';
import { RedisKeyspace } from '../../support/servers/redis-keyspace.js';
import { type Server, startServer } from '../../support/servers/start-server.js';

let server: Server;
let keyspace: RedisKeyspace;
let child: Child<string>;

beforeAll(async () => {
  server = await startServer('redis');
  keyspace = await RedisKeyspace.create(server.url);
}, 120_000);
afterAll(async () => {
  await child.stop();
  await keyspace.remove();
  await server.stop();
});

it('the process exits if the application catches the error of a refused startup', async () => {
  child = new Child('test/integration/nest/refused-startup.child.mjs', [JSON.stringify(keyspace.options)]);
  expect(await child.receive()).toContain('job-plain-lock');
  expect(await child.exited).toEqual({ code: 0, signal: null });
});
