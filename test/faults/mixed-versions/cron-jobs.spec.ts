// Two processes of the last release and two of the present package run the same @Cron jobs on one Redis server, across
// both daylight saving changes on a fake clock.
import { join } from 'node:path';
import { Project } from '../../support/package/project.js';
import { RELEASE_TARBALL } from '../../support/package/release.js';
import { CommandChild } from '../../support/processes/command-child.js';
import { oneInQuickRun } from '../../support/rounds.js';
import { type Server, startServer } from '../../support/servers/start-server.js';

const SCRIPT = 'test/faults/mixed-versions/cron/app.child.mjs';
const STEP_MS = 30 * 60_000;

interface Reply {
  readonly runs: readonly { readonly key: string; readonly tick: number }[];
  /** The URL of the package that the process has loaded. */
  readonly module: string;
}

/** The commands of app.child.mjs. */
interface Commands {
  start(url: string, jobs: readonly { key: string; expression: string; timeZone: string }[], time: number): Reply;
  advanceTo(time: number): Reply;
}

let released: Project;
let server: Server;
/** In the order released, present, released, present. */
let children: CommandChild<Commands>[] = [];

beforeAll(async () => {
  released = await Project.fromTarball(RELEASE_TARBALL);
  await released.copy(SCRIPT);
  server = await startServer('redis');
  const scripts = [join(released.folder, SCRIPT), SCRIPT];
  // The processes would warn that their fake clock differs from that of Redis.
  const execArgv = ['--disable-warning=NESTJS_LOCKED_REDIS'];
  children = [...scripts, ...scripts].map((script) => new CommandChild(script, [], { execArgv }));
}, 300_000);

afterAll(async () => {
  await Promise.all(children.map((child) => child.stop()));
  await server.stop();
  await released.remove();
});

/** The expected ticks of each expression, in minutes after the change. The test covers 90 minutes on either side. */
const SKIPPED_HOUR = {
  '*/30 * * * *': [-60, -30, 0, 30, 60, 90],
  '0 * * * *': [-60, 0, 60],
  '30 * * * *': [-30, 30, 90],
  '0 1-4 * * *': [-60, 0, 60],
  '30 2 * * *': [0],
  '0 3 * * *': [0],
  '0 */2 * * *': [0, 60],
};
const REPEATED_HOUR = {
  '*/30 * * * *': [-60, -30, 0, 30, 60, 90],
  '0 * * * *': [-60, 0, 60],
  '30 * * * *': [-30, 30, 90],
  '0 1-4 * * *': [-60, 60],
  '30 2 * * *': [-30],
  // `cron` fires this job twice.
  '0 3 * * *': [60],
  '0 */2 * * *': [-60],
};

describe.each([
  ['Europe/Berlin', '2026-03-29T01:00Z', SKIPPED_HOUR],
  ['Europe/Berlin', '2026-10-25T01:00Z', REPEATED_HOUR],
  ['Australia/Sydney', '2026-10-03T16:00Z', SKIPPED_HOUR],
  ['Australia/Sydney', '2026-04-04T16:00Z', REPEATED_HOUR],
])('released and present processes in %s on %s', (timeZone, time, expected) => {
  it.each(
    oneInQuickRun(2, [
      ['a released process', 0],
      ['a present process', 1],
      ['the two versions in turn', 'alternating'],
      ['all processes concurrently', 'concurrent'],
    ] as const),
  )(
    'run each tick once if the first timers to fire are those of %s',
    async (_name, order) => {
      const change = Date.parse(time);
      const prefix = `${process.pid}:${time}:${order}`;
      const jobs = Object.keys(expected).map((expression, index) => ({
        key: `${prefix}:${index}`,
        expression,
        timeZone,
      }));
      const replies = await Promise.all(
        children.map((child) => child.call('start', server.url, jobs, change - 3 * STEP_MS + 1_000)),
      );
      expect(replies.map(({ module }) => module.includes(released.folder))).toEqual([true, false, true, false]);

      for (let step = -2; step <= 3; step++) {
        const advance = (child: CommandChild<Commands>) => child.call('advanceTo', change + step * STEP_MS);
        if (order !== 'concurrent') replies.push(await advance(children[order === 'alternating' ? step & 1 : order]!));
        replies.push(...(await Promise.all(children.map(advance))));
      }

      const runs = replies.flatMap((reply) => reply.runs);
      const getMinutes = (key: string) =>
        runs.filter((run) => run.key === key).map(({ tick }) => (tick - change) / 60_000);
      expect(Object.fromEntries(jobs.map(({ key, expression }) => [expression, getMinutes(key)]))).toEqual(expected);
      const versionsThatRan = new Set(replies.filter((reply) => reply.runs.length > 0).map(({ module }) => module));
      if (order === 'alternating') expect(versionsThatRan.size).toBe(2);
    },
    120_000,
  );
});
