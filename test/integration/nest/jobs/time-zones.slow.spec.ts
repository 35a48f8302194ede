import { jest } from '@jest/globals';
import { Locker } from 'nestjs-locked';
import { redis } from 'nestjs-locked/redis';
import { getJobFactsKey } from '../../../../lib/core/contract/derived-key.js';
import { Child } from '../../../support/processes/child.js';
import { RedisKeyspace } from '../../../support/servers/redis-keyspace.js';
import { type Server, startServer } from '../../../support/servers/start-server.js';
import { pollUntil } from '../../../support/timing/poll-until.js';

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
}

jest.setTimeout(120_000);

const [BERLIN, TOKYO] = ['Europe/Berlin', 'Asia/Tokyo'];
const WARNING = /^job-time-zone .*"report" has no `timeZone`.*Set `timeZone`/;
/** Due every second, in every zone, except in a month that is far away. The ticks therefore depend on the zone. */
const EVERY_SECOND = `* * * * ${[11, 0, 1].map((ahead) => ((new Date().getUTCMonth() + ahead) % 12) + 1).join()} *`;

let server: Server;
let keyspace: RedisKeyspace;
let locker: Locker;
const children: Child<Message>[] = [];

// A killed process would keep the job's lock until its lease expires.
const stopAll = () => Promise.all(children.splice(0).map((child) => child.stop('SIGTERM')));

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

const getStoredZone = async (): Promise<unknown> => {
  const { text = '{}' } = await locker.backend.marks!.read(getJobFactsKey('report'));
  return (JSON.parse(text) as { timeZone?: string }).timeZone;
};

it('starts two instances in different zones at the same moment, and warns in one', async () => {
  const instances = await Promise.all([start(BERLIN), start(TOKYO)]);
  expect(instances.map(({ startup }) => startup)).toEqual(['started', 'started']);

  await pollUntil('a zone is stored', async () => (await getStoredZone()) !== undefined);
  const other = instances[(await getStoredZone()) === BERLIN ? 1 : 0];
  expect(await other.receive('warning')).toMatch(WARNING);
});

it('does not warn about another name of the zone, or a zone with the same ticks', async () => {
  await storeFacts({ timeZone: 'Asia/Kolkata' });

  for (const zone of ['Asia/Calcutta', 'Asia/Colombo']) {
    const { child, receive } = await start(zone, { cron: EVERY_SECOND });
    await receive('ran');
    expect(child.messages.filter(({ warning }) => warning)).toEqual([]);
    await stopAll();
  }
});

it('does not store the zone of an instance that does not schedule the job', async () => {
  await Promise.all([start(TOKYO, { cronJobs: false }), start(TOKYO, { options: { disabled: true } })]);
  const { child, receive } = await start(BERLIN, { cron: EVERY_SECOND });
  await receive('ran');

  expect(child.messages.filter(({ warning }) => warning)).toEqual([]);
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

describe.each(['@Cron', 'scheduleJob()', 'lockCronJob()'])('a job of %s', (kind) => {
  it('runs after its only instance has restarted in another zone', async () => {
    const setup = { kind, cron: EVERY_SECOND };
    await (await start(BERLIN, setup)).receive('ran');
    await stopAll();

    const moved = await start(TOKYO, setup);
    expect(moved.startup).toBe('started');
    expect(await moved.receive('warning')).toMatch(WARNING);
    await moved.receive('ran');
    expect(moved.child.messages.filter(({ error }) => error)).toEqual([]);
    await stopAll();

    // Without `timeZone`, Berlin would skip the hours that have run in Tokyo.
    await (await start(BERLIN, { ...setup, options: { timeZone: BERLIN } })).receive('ran');
  });
});
