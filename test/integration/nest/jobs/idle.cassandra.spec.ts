// The driver checks its connections by itself, which is not counted.
import { measureSilence, TEN_MINUTES } from '../../../support/nest/measure-silence.js';
import { type Server, startServer } from '../../../support/servers/start-server.js';

let server: Server;

beforeAll(async () => {
  server = await startServer('cassandra');
}, 300_000);

afterAll(() => server.stop(), 60_000);

it('an idle process with a daily job sends no query to Cassandra for ten minutes', async () => {
  expect(await measureSilence(server.url, 'requests')).toBe(TEN_MINUTES);
}, 120_000);
