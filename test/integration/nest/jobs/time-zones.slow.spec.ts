import { jest } from '@jest/globals';
import { Locker } from 'nestjs-locked';
import { redis } from 'nestjs-locked/redis';
import { getJobFactsKey } from '../../../../lib/core/contract/derived-key.js';
import { Child } from '../../../support/processes/child.js';
import { RedisKeyspace } from '../../../support/servers/redis-keyspace.js';
import { type Server, startServer } from '../../../support/servers/start-server.js';

interface Message {
  readonly startup?: string;
  readonly ran?: number;
  readonly error?: string;
  readonly warning?: string;
}

interface Setup {
  readonly kind?: string;
  readonly cron?: string;
  readonly options?: object;
  readonly cronJobs?: boolean;
  readonly allow?: string[];
}

jest.setTimeout(120_000);

const [BERLIN, TOKYO] = ['Europe/Berlin', 'Asia/Tokyo'];
const CONFLICT = /"report" has no `timeZone`.*Set `timeZone`/;
/** Due every second, in every zone, except in a month that is far away. The ticks therefore depend on the zone. */
const EVERY_SECOND = `* * * * ${[11, 0, 1].map((ahead) => ((new Date().getUTCMonth() + ahead) % 12) + 1).join()} *`;

let server: Server;
let keyspace: RedisKeyspace;
let locker: Locker;
const children: Child<Message>[] = [];

const stopAll = () => Promise.all(children.splice(0).map((child) => child.stop()));

beforeAll(async () => {
  server = await startServer('redis');
});
beforeEach(async () => {
  keyspace = await RedisKeyspace.create(server.url);
  locker = new Locker(redis(keyspace.options));
});
afterEach(async () => {
  await stopAll();
  await locker.close();
  await locker.backend.close?.();
  await keyspace.remove();
});
afterAll(() => server.stop());

async function start(zone: string, setup: Setup = {}) {
  const argument = JSON.stringify({ backend: keyspace.options, cron: '0 3 * * *', ...setup });
  const env = { ...process.env, TZ: zone };
  const child = new Child<Message>('test/integration/nest/jobs/time-zones.child.mjs', [argument], {
    env,
    silent: true,
  });
  children.push(child);
  const receive = async <Field extends keyof Message>(field: Field): Promise<Message[Field]> =>
    (await child.receive({ matches: (message) => field in message }))[field];
  return { child, receive, startup: await receive('startup') };
}

async function storeFacts(facts: object): Promise<void> {
  const [marks, key] = [locker.backend.marks!, getJobFactsKey('report')];
  while (!(await marks.replace(key, (await marks.read(key)).text, JSON.stringify({ v: 1, ...facts }))));
}

it('refuses to start in a zone that gives other ticks, and the process can exit', async () => {
  await start(BERLIN);
  const { child, startup } = await start(TOKYO);
  expect(startup).toMatch(CONFLICT);
  expect(startup).toMatch(/Asia\/Tokyo.*Europe\/Berlin/);
  expect(await child.exited).toEqual({ code: 0, signal: null });
});

it('refuses one of two instances that start at the same moment', async () => {
  const instances = await Promise.all([start(BERLIN), start(TOKYO)]);
  expect(instances.map(({ startup }) => startup).sort()).toEqual([expect.stringMatching(CONFLICT), 'started']);
});

it('accepts another name of the zone, a changed expression, and ticks that do not differ', async () => {
  const instances = await Promise.all([start('Asia/Kolkata'), start('Asia/Calcutta', { cron: '0 4 * * *' })]);
  instances.push(await start('Asia/Colombo'), await start(TOKYO, { cron: '* * * * *' }));
  expect(instances.map(({ startup }) => startup)).toEqual(['started', 'started', 'started', 'started']);
});

it('neither stores nor checks the zone of an instance that does not schedule the job', async () => {
  const instances = [await start(TOKYO, { cronJobs: false }), await start(BERLIN)];
  instances.push(await start(TOKYO, { options: { disabled: true } }));
  expect(instances.map(({ startup }) => startup)).toEqual(['started', 'started', 'started']);
});

it('accepts `utcOffset`', async () => {
  await storeFacts({ timeZone: BERLIN });
  const { receive, startup } = await start(TOKYO, { cron: EVERY_SECOND, options: { utcOffset: 60 } });
  expect(startup).toBe('started');
  await receive('ran');
});

it('runs in a zone that has no name', async () => {
  const { child, receive } = await start('JST-9', { cron: EVERY_SECOND });
  await receive('ran');
  expect(child.messages.filter(({ error }) => error)).toEqual([]);
});

it('only warns if `strict` allows it', async () => {
  await storeFacts({ timeZone: BERLIN });
  const { receive } = await start(TOKYO, { cron: EVERY_SECOND, allow: ['job-time-zone'] });
  expect(await receive('warning')).toBe('job-time-zone');
  await receive('ran');
});

it('leaves its ticks to others if it learns of another zone later', async () => {
  const tokyo = await start(TOKYO, { cron: EVERY_SECOND });
  await tokyo.receive('ran');
  await storeFacts({ timeZone: BERLIN });
  expect(await tokyo.receive('error')).toMatch(CONFLICT);

  const before = await locker.jobStatus('report');
  expect(await tokyo.receive('error')).toMatch(CONFLICT);
  expect(await locker.jobStatus('report')).toMatchObject({ lastRun: before.lastRun, nextDue: before.nextDue });
  await (await start(BERLIN, { cron: EVERY_SECOND })).receive('ran');
});

describe.each(['@Cron', 'scheduleJob()', 'lockCronJob()'])('a job of %s', (kind) => {
  it('fails after all machines have moved, until one deployment has set `timeZone`', async () => {
    const setup = { kind, cron: EVERY_SECOND };
    await (await start(BERLIN, setup)).receive('ran');
    await stopAll();

    const moved = await start(TOKYO, setup);
    expect(kind === '@Cron' ? moved.startup : await moved.receive('error')).toMatch(CONFLICT);
    expect(moved.child.messages.filter(({ ran }) => ran)).toEqual([]);
    await stopAll();

    await (await start(TOKYO, { ...setup, options: { timeZone: TOKYO } })).receive('ran');
    await stopAll();
    await (await start(TOKYO, setup)).receive('ran');
  });
});
