// Follows the runbook's advice for a job that hangs. The job sends real HTTP requests, and its lock is on Redis.
import { once } from 'node:events';
import { createServer, type Server as HttpServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { jest } from '@jest/globals';
import { type INestApplicationContext, Logger } from '@nestjs/common';
import { Cron, ScheduleModule } from '@nestjs/schedule';
import { Locked, type OnceLockedOptions } from 'nestjs-locked';
import { allowWarnings } from '../../support/allow-warnings.js';
import { runCli } from '../../support/cli/cli-process.js';
import { boot } from '../../support/nest/application.js';
import { type Server, startServer } from '../../support/servers/start-server.js';
import { pollUntil } from '../../support/timing/poll-until.js';

jest.setTimeout(120_000);
allowWarnings(/^\[Cron\] Missed execution deadline/);

let redis: Server;
let service: HttpServer;
let app: INestApplicationContext;
let env: NodeJS.ProcessEnv;
let logs: string[];
let counts: { hung: number; finished: number };

beforeAll(async () => {
  redis = await startServer('redis');
}, 120_000);
beforeEach(() => {
  [logs, counts] = [[], { hung: 0, finished: 0 }];
  jest.spyOn(Logger.prototype, 'warn').mockImplementation((line: unknown) => void logs.push(String(line)));
  // The scheduler logs the error of a run that was revoked, or whose connection was closed.
  jest.spyOn(Logger.prototype, 'error').mockReturnValue();
});
afterEach(async () => {
  service.close().closeAllConnections();
  await app.close();
  jest.restoreAllMocks();
});
afterAll(() => redis.stop());

const waitUntil = (description: string, isDone: () => boolean) =>
  pollUntil(description, () => Promise.resolve(isDone()), 60_000);
const waitForLog = (text: string) => waitUntil(text, () => logs.some((line) => line.includes(text)));
const waitForRuns = () => waitUntil('later ticks have run', () => counts.finished >= 2);

/** Starts a job whose first requests get no reply. */
async function start(namespace: string, hangs: number, options: Partial<OnceLockedOptions>): Promise<void> {
  service = createServer((_request, response) => (counts.hung < hangs ? counts.hung++ : response.end()));
  await once(service.listen(0, '127.0.0.1'), 'listening');
  const url = `http://127.0.0.1:${(service.address() as AddressInfo).port}`;

  class Report {
    @Cron('* * * * * *')
    @Locked('report', { once: 'tick', ...options })
    async send(): Promise<void> {
      await (await fetch(url)).text();
      counts.finished++;
    }
  }
  env = { LOCK_URL: redis.url, LOCK_NAMESPACE: `${namespace}-${process.pid}` };
  const lockOptions = { backend: redis.url, namespace: env['LOCK_NAMESPACE'], lease: '6s' } as const;
  app = await boot({ imports: [ScheduleModule.forRoot()], providers: [Report] }, lockOptions);
}

it('cancels the run of a job without `maxHold`, after which later ticks run', async () => {
  await start('revoke', 1, { warnAfter: '2s' });
  await waitForLog('If it hangs, revoke the lock');
  const hung = /report .* hung or late since .*The run delays the next one/;
  await pollUntil('the run is shown as hung', async () => hung.test((await runCli(['jobs'], env)).stdout));
  await pollUntil('the holder is listed', async () => (await runCli(['list'], env)).stdout.includes('Report.send'));
  expect(counts.finished).toBe(0);

  expect(await runCli(['revoke', 'report', '--yes'], env)).toMatchObject({ code: 0 });
  await waitForRuns();
});

it('needs no action after `maxHold`', async () => {
  await start('max-hold', 1, { maxHold: '500ms' });
  await waitForLog('later ticks now run beside it');
  await waitForRuns();
  expect(counts.hung).toBe(1);
});

it('resumes a job with ten open runs when their connections are closed at the other end', async () => {
  await start('limit', 10, { maxHold: '500ms' });
  await waitForLog('Ten runs of the job are still open');
  expect((await runCli(['revoke', 'report', '--yes'], env)).stdout).toContain('Nothing was revoked');
  expect(counts).toEqual({ hung: 10, finished: 0 });

  service.closeAllConnections();
  await waitForRuns();
});
