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
afterEach(() => child.stop());
afterAll(async () => {
  await keyspace.remove();
  await server.stop();
});

it.each([
  ['LockModule with the same backend', 'same backend'],
  ['LockModule with a backend of its own', 'own backend'],
  ['the running LockModule, whose factory creates a backend', 'same module'],
])('the process exits after app.close() if a lazily loaded module has imported %s', async (_name, variant) => {
  child = new Child('test/integration/nest/lazy-import.child.mjs', [variant, JSON.stringify(keyspace.options)]);
  expect(await child.receive()).toBe('closed');
  expect(await child.exited).toEqual({ code: 0, signal: null });
});
