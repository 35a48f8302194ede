import { hostname } from 'node:os';
import { jest } from '@jest/globals';
import { JOB_REVISION_KEY } from '../../../lib/core/operations/record-keys.js';
import { every } from '../../../lib/core/recipes/jobs/schedule/schedule.js';
import { CliProcess, installPython, runCli } from '../../support/cli/cli-process.js';
import { Lockers } from '../../support/cli/lockers.js';
import { Child } from '../../support/processes/child.js';
import { type RedisServer, startRedis } from '../../support/servers/redis-server.js';
import { pollUntil } from '../../support/timing/poll-until.js';

jest.setTimeout(120_000);

/** No tick becomes due during a test. */
const YEARLY = every(365 * 24 * 3_600_000);

const lockers = new Lockers();
let server: RedisServer;

beforeAll(async () => {
  await installPython();
  server = await startRedis();
}, 120_000);

afterAll(async () => {
  CliProcess.killAll();
  await lockers.stop();
  await server.stop();
});

const getEnv = (namespace: string) => ({ LOCK_URL: server.url, LOCK_NAMESPACE: namespace });

/** Starts the job `report` in a namespace of its own. */
async function startJob(namespace: string, instance = 'web-1') {
  const locker = await lockers.open(server.url, { namespace, instance });
  const observer = await lockers.open(server.url, { namespace });
  const job = locker.job('report', YEARLY, { method: 'Reports.send' });
  await job.runNow(() => undefined);
  await pollUntil('the job is listed', async () => (await observer.jobs()).length === 1);

  const fail = (error: Error) => expect(job.runNow(() => Promise.reject(error))).rejects.toBe(error);
  return { locker, job, fail, cli: (...args: string[]) => runCli(args, getEnv(namespace)) };
}

describe('jobs', () => {
  it('shows the last success, both instances, and the last error without its message', async () => {
    const { locker, fail, cli } = await startJob('details');
    await fail(Object.assign(new TypeError('No mailbox ann@example.com'), { code: 'EMAILBOX' }));
    const second = await lockers.open(server.url, { namespace: 'details', instance: 'web-2' });

    await second.job('report', YEARLY).runNow(async () => {
      const { lastSuccess } = await locker.jobStatus('report');
      const [text, json] = [(await cli('jobs')).stdout, (await cli('jobs', '--json')).stdout];
      const [titles = '', row = ''] = text.split('\n').slice(2);
      const getCell = (title: string) => row.slice(titles.indexOf(title)).split('  ')[0];

      expect(getCell('RAN ON')).toBe(`web-1 on ${hostname()}, pid ${process.pid}`);
      expect(getCell('RUNNING ON')).toBe(`web-2 on ${hostname()}, pid ${process.pid}`);
      expect(getCell('LAST SUCCESS')).toBe(`${lastSuccess?.toISOString().slice(0, 19)}Z`);
      expect(getCell('LAST ERROR')).toMatch(/^TypeError \(EMAILBOX\) at \S+Z$/);
      expect(getCell('STATUS')).toMatch(/^running since \S+Z, failing since \S+Z$/);
      expect(JSON.parse(json)).toMatchObject({
        jobs: [
          {
            lastRun: { instance: 'web-1' },
            running: { instance: 'web-2' },
            lastSuccess: lastSuccess?.toISOString(),
            lastError: { name: 'TypeError', code: 'EMAILBOX' },
            paused: null,
          },
        ],
      });
      expect(text + json).not.toContain('ann@example.com');
    });
  });

  it('exits with 1 if a job has failed for longer than --max-overdue, until it succeeds or is paused', async () => {
    const { job, fail, cli } = await startJob('failing');
    const check = (limit: string) => cli('jobs', '--max-overdue', limit);

    await fail(new RangeError('Too many rows'));
    expect(await check('1ms')).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/^Error: "failing:report": The job has been failing for .+\.\n$/),
    });
    expect(await check('1h')).toMatchObject({ code: 0, stderr: '' });
    expect(await cli('jobs')).toMatchObject({ code: 0, stderr: '' });

    await cli('pause-job', 'report', '--reason', 'Known fault');
    expect(await check('1ms')).toMatchObject({ code: 0, stderr: '' });
    await cli('resume-job', 'report');
    expect(await check('1ms')).toMatchObject({ code: 1 });

    await job.runNow(() => undefined);
    expect(await check('1ms')).toMatchObject({ code: 0, stderr: '' });
  });

  it('shows a lost history as unknown', async () => {
    const { locker, cli } = await startJob('lost');
    expect((await cli('jobs')).stdout).not.toContain('unknown');

    const { marks } = locker.backend;
    for (const key of ['lost:report', JOB_REVISION_KEY])
      await marks!.replace(key, (await marks!.read(key)).text, 'gone', 1);
    await pollUntil('the loss is noticed', async () => (await locker.jobStatus('report')).historyLostAt !== undefined);
    expect((await cli('jobs')).stdout).toContain('unknown');
  });

  it("fits a terminal with 80 columns, and shows a user's text as text", async () => {
    const { fail, cli } = await startJob('text', 'web\u202E1');
    await fail(new Error('Down'));
    const reason = `\u001B[2J\nforged <b>%s</b> Größe ${'a long reason '.repeat(10)}ends`;
    const paused = await cli('pause-job', 'report', '--reason', reason);

    const launcher = ['sh', '-c', 'stty cols 80; exec "$@"', 'sh'];
    const { stdout } = await CliProcess.onTerminal(['jobs'], getEnv('text'), launcher).result;
    expect(stdout.split('\r\n').filter((line) => line.length > 80)).toEqual([]);
    expect(stdout).toMatch(/Status +paused since \S+Z/);
    expect(stdout).toMatch(/Reason +\\u001b\[2J\\u000aforged <b>%s<\/b> Größe a long .* ends\r\n/s);
    expect(stdout).toContain('web\\u202e1');
    expect((stdout + paused.stdout).replaceAll(/\r?\n/g, '')).not.toMatch(/\p{C}/u);
    expect(JSON.parse((await cli('jobs', '--json')).stdout)).toMatchObject({ jobs: [{ paused: { reason } }] });
  });
});

describe('pause-job and resume-job', () => {
  it('succeed when they are repeated, and say what has changed', async () => {
    const { locker, cli } = await startJob('repeat');
    const printed = (text: string) => ({ code: 0, stdout: expect.stringContaining(text), stderr: '' });
    const getJson = async (...args: string[]): Promise<unknown> => JSON.parse((await cli(...args, '--json')).stdout);
    const key = 'repeat:report';

    expect(await cli('pause-job', 'report', '--reason', 'First')).toEqual(printed('Paused "repeat:report"'));
    expect(await cli('pause-job', 'report', '--reason', 'Second')).toEqual(
      printed('was already paused. Your reason has replaced "First".'),
    );
    expect((await locker.jobStatus('report')).paused?.reason).toBe('Second');
    expect(await cli('resume-job', 'report')).toEqual(printed('Resumed "repeat:report"'));
    expect(await cli('resume-job', 'report')).toEqual(printed('is not paused'));

    expect(await getJson('pause-job', 'report', '--reason', 'a')).toEqual({ key, isPaused: true, wasPaused: false });
    expect(await getJson('pause-job', 'report', '--reason', 'a')).toEqual({ key, isPaused: true, wasPaused: true });
    expect(await getJson('resume-job', 'report')).toEqual({ key, isPaused: false, wasPaused: true });
    expect(await getJson('resume-job', 'report')).toEqual({ key, isPaused: false, wasPaused: false });
  });

  it('resume-job --skip settles the ticks of the pause', async () => {
    const { locker, cli } = await startJob('skip');
    const job = locker.job('frequent', every(1));
    await job.syncSchedule();
    await locker.pauseJob('frequent', { reason: 'Migration' });
    const resumed = await cli('resume-job', 'frequent', '--skip');
    expect(resumed).toMatchObject({ code: 0, stdout: expect.stringMatching(/waits\s+for\s+its\s+next\s+tick/) });

    const { nextDue: before } = await locker.jobStatus('frequent');
    await job.syncSchedule();
    const { nextDue, paused } = await locker.jobStatus('frequent');
    expect(paused).toBeUndefined();
    expect(Number(nextDue)).toBeGreaterThan(Number(before));
  });

  it.each([[['pause-job', '--reason', 'Typo']], [['resume-job']]])(
    '%j exits with 1 for an unknown job',
    async (args) => {
      const { code, stdout, stderr } = await runCli([...args, 'shop:report', '--json'], getEnv('shop'));
      expect(stderr).toMatch(/There is no job "shop:shop:report" in redis:.*without the namespace/);
      expect([code, JSON.parse(stdout)]).toMatchObject([1, { error: { exitCode: 1 } }]);
    },
  );

  describe('with several processes', () => {
    interface Run {
      readonly job: 'report' | 'clock';
      readonly tick: number;
    }

    const started: Child<Run>[] = [];
    const cli = (...args: string[]) => runCli(args, getEnv('fleet'));
    const getTicks = (job: Run['job'], children = started) =>
      children.flatMap(({ messages }) => messages.filter((run) => run.job === job).map(({ tick }) => tick));

    function start(instance: string): Child<Run> {
      const child = new Child<Run>('test/support/cli/reports.child.mjs', [server.url, instance], { silent: true });
      started.push(child);
      return child;
    }

    /** Waits until each process has run three more ticks of its other job. */
    async function passTicks(children: Child<Run>[]): Promise<void> {
      const pass = (child: Child<Run>) => {
        const count = getTicks('clock', [child]).length + 3;
        return child.until('three ticks', () => getTicks('clock', [child]).length >= count, 60_000);
      };
      await Promise.all(children.map(pass));
    }

    afterAll(() => Promise.all(started.map((child) => child.stop())));

    it('holds a pause on all instances and across a restart, until the job is resumed', async () => {
      const old = [start('old-1'), start('old-2')];
      await passTicks(old);
      expect(getTicks('report')).not.toEqual([]);

      expect(await cli('pause-job', 'report', '--reason', 'The bank is down')).toMatchObject({ code: 0 });
      const pausedAt = Date.now();
      const getLaterTicks = () => getTicks('report').filter((tick) => tick > pausedAt);
      await passTicks(old);
      await Promise.all([old[0]?.stop('SIGTERM'), old[1]?.stop('SIGKILL')]);
      await passTicks([start('new-1'), start('new-2')]);

      expect(getLaterTicks()).toEqual([]);
      const listed = await cli('jobs', 'report', '--max-overdue', '1s');
      expect(listed).toMatchObject({ code: 0, stdout: expect.stringMatching(/paused since \S+Z .* The bank is down/) });
      expect(listed.stdout).not.toContain('overdue');

      expect(await cli('resume-job', 'report')).toMatchObject({ code: 0 });
      await pollUntil('the job runs again', () => Promise.resolve(getLaterTicks().length >= 3), 60_000);
      expect(getTicks('report')).toEqual([...new Set(getTicks('report'))]);
    });
  });
});
