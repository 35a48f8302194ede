// Two live processes with different values of `TZ` share a daily @Cron job without `timeZone` on one Redis server, across
// both daylight saving changes on a fake clock.
import { join } from 'node:path';
import { Project } from '../../support/package/project.js';
import { RELEASE_TARBALL } from '../../support/package/release.js';
import { CommandChild } from '../../support/processes/command-child.js';
import { type Server, startServer } from '../../support/servers/start-server.js';

const SCRIPT = 'test/faults/mixed-versions/cron/app.child.mjs';
const HOUR = 3_600_000;
const BERLIN = 'Europe/Berlin';

interface Reply {
  readonly runs: readonly { readonly tick: number }[];
  /** The URL of the package that the process has loaded. */
  readonly module: string;
}

/** The commands of app.child.mjs. */
interface Commands {
  start(url: string, jobs: readonly { key: string; expression: string }[], time: number): Reply;
  advanceTo(time: number): Reply;
}

type Name = `${'released' | 'present'} in ${'UTC' | typeof BERLIN}`;

let released: Project;
let server: Server;
const children = new Map<Name, CommandChild<Commands>>();

beforeAll(async () => {
  released = await Project.fromTarball(RELEASE_TARBALL);
  await released.copy(SCRIPT);
  server = await startServer('redis');
  const scripts = { released: join(released.folder, SCRIPT), present: SCRIPT };
  // The processes would warn about their fake clocks and their zones.
  const execArgv = ['--disable-warning=NESTJS_LOCKED_REDIS', '--disable-warning=NESTJS_LOCKED_JOB'];

  for (const version of ['released', 'present'] as const) {
    for (const zone of ['UTC', BERLIN] as const) {
      const env = { ...process.env, TZ: zone };
      children.set(`${version} in ${zone}`, new CommandChild(scripts[version], [], { execArgv, env }));
    }
  }
}, 300_000);

afterAll(async () => {
  await Promise.all([...children.values()].map((child) => child.stop()));
  await server.stop();
  await released.remove();
});

describe.each([
  ['begins', '2026-03-27T12:00Z', ['2026-03-28T02:00Z', '2026-03-29T01:00Z', '2026-03-30T01:00Z']],
  ['ends', '2026-10-23T12:00Z', ['2026-10-24T01:00Z', '2026-10-25T02:00Z', '2026-10-26T02:00Z']],
])('while daylight saving time %s', (_, from, ticksInBerlin) => {
  it.each<[Name, Name]>([
    ['present in UTC', 'present in Europe/Berlin'],
    ['present in Europe/Berlin', 'present in UTC'],
    ['released in Europe/Berlin', 'present in UTC'],
    ['released in UTC', 'present in Europe/Berlin'],
  ])(
    'a daily job runs once a day if a process %s is joined by one %s',
    async (first, second) => {
      const start = Date.parse(from);
      const jobs = [{ key: `${process.pid}:${from}:${first}`, expression: '0 3 * * *' }];
      const pair = [children.get(first)!, children.get(second)!];
      const replies: Reply[] = [];

      for (const child of pair) replies.push(await child.call('start', server.url, jobs, start));
      expect(replies.map(({ module }) => module.includes(released.folder))).toEqual([
        first.includes('released'),
        false,
      ]);

      for (let time = start + HOUR; time <= start + 72 * HOUR; time += HOUR) {
        replies.push(...(await Promise.all(pair.map((child) => child.call('advanceTo', time)))));
      }

      expect(replies.flatMap(({ runs }) => runs.map(({ tick }) => tick))).toEqual(ticksInBerlin.map(Date.parse));
    },
    120_000,
  );
});
