import { jest } from '@jest/globals';
import { every } from '../../../lib/core/recipes/jobs/schedule/schedule.js';
import type { Locker } from '../../../lib/core/index.js';
import { CliProcess, runCli, installPython } from '../../support/cli/cli-process.js';
import { Lockers } from '../../support/cli/lockers.js';
import { LOCKER, type RedisServer, startRedis } from '../../support/servers/redis-server.js';
import { pollUntil } from '../../support/timing/poll-until.js';
import { untilLost } from '../../support/until-lost.js';

// The tests run concurrently, and each one starts processes.
jest.setTimeout(60_000);

const lockers = new Lockers();
let server: RedisServer;
let env: NodeJS.ProcessEnv;
let shop: Locker;
let observer: Locker;

beforeAll(async () => {
  await installPython();
  server = await startRedis();
  env = { LOCK_URL: server.url, LOCK_NAMESPACE: 'shop' };
  shop = await lockers.open(server.url, { namespace: 'shop' });
  observer = await lockers.open(server.url, { namespace: 'shop' });
}, 120_000);

afterAll(async () => {
  CliProcess.killAll();
  await lockers.stop();
  await server.stop();
});

async function hold(key: string, method = 'Shop.work') {
  const lease = await shop.acquire(key, { method });
  await Lockers.untilVisible(observer, key);
  return lease;
}

describe('list and inspect', () => {
  it.concurrent('prints JSON with the full key, and filters by a key prefix', async () => {
    const [lease] = await Promise.all([hold('order:1'), hold('invoice:1')]);
    const { code, stdout } = await runCli(['list', 'order:', '--json'], env);
    const holders = [{ pid: process.pid, method: 'Shop.work', token: String(lease.token), revocation: null }];
    expect(JSON.parse(stdout)).toMatchObject({ locks: [{ key: 'shop:order:1', holders }], chains: [], gaps: [] });
    expect(code).toBe(0);
  });

  it.concurrent('shows text from other processes as text, and shows gaps', async () => {
    await Promise.all([hold('text:\u202Eevil', 'Red\u001B[31m\nforged\u009B')]);
    await hold('text:second');
    const { stdout } = await runCli(['list', 'text:', '--limit', '1'], env);
    expect(stdout).toMatch(/"shop:text:\\u202eevil" +Red\\u001b\[31m\\u000aforged\\u009b/);
    expect(stdout).toContain('Only 1 of 2 keys are listed');
    expect(stdout).toContain(`redis://127.0.0.1:${server.port} (namespace shop)`);
    expect(stdout).not.toContain(LOCKER.password);
  });

  it("uses the application's Redis prefix, and finds a holder without heartbeats", async () => {
    const silent = await lockers.open(server.url, { namespace: 'shop', heartbeat: false }, { prefix: 'lock:v2:' });
    await silent.acquire('prefixed');
    const found = await runCli(['inspect', 'prefixed', '--prefix', 'lock:v2:'], env);
    expect(found.stdout).toContain('"shop:prefixed" is held by an unknown process.');
    const revoked = await runCli(['revoke', 'prefixed', '--prefix', 'lock:v2:', '--yes', '--json'], env);
    expect([revoked.code, JSON.parse(revoked.stdout)]).toMatchObject([1, { outcome: 'unknownHolder' }]);
  });

  it.concurrent('warns if the key is in use in another namespace', async () => {
    await hold('migrate');
    const { stdout, stderr } = await runCli(['inspect', 'migrate', '--url', server.url]);
    expect(stdout).toContain('"migrate" is free.');
    expect(stderr).toContain('"shop:migrate" is in use, but this command uses "migrate"');
  });

  it.concurrent('says which key to pass if a full key is passed together with its namespace', async () => {
    await hold('pasted');
    const { stderr } = await runCli(['inspect', 'shop:pasted', '--url', server.url, '--namespace', 'shop']);
    expect(stderr).toContain('Pass the key without its namespace: "pasted".');
  });

  it.concurrent('exits with 69 instead of showing no locks if the backend refuses', async () => {
    const { code, stdout, stderr } = await runCli([
      'list',
      '--url',
      server.url.replace(LOCKER.password, 'wrong-secret'),
    ]);
    expect({ code, stdout }).toEqual({ code: 69, stdout: expect.stringContaining('The heartbeats could not be read') });
    expect(stdout + stderr).not.toMatch(/No process reports|wrong-secret/);
  });
});

describe('revoke', () => {
  it.concurrent('refuses without a terminal, and with a token of another grant', async () => {
    const lease = await hold('kept');
    const piped = new CliProcess(['revoke', 'kept'], env);
    piped.child.stdin.end('y\n');
    expect(await piped.result).toMatchObject({ code: 64, stderr: expect.stringContaining('--yes') });
    const stale = await runCli(['revoke', 'kept', '--yes', '--token', String(lease.token - 1n)], env);
    expect(stale).toMatchObject({ code: 1, stdout: expect.stringContaining('Nothing was revoked') });
    expect(lease.state).toBe('held');
  });

  it.concurrent.each([
    { answer: 'y', code: 0, state: 'lost' },
    { answer: '', code: 1, state: 'held' },
  ])('shows the lease, asks, and exits with $code after the answer "$answer"', async ({ answer, code, state }) => {
    const lease = await hold(`asked:${code}`);
    const cli = CliProcess.onTerminal(['revoke', lease.key], env);
    await cli.untilPrinted(new RegExp(`Shop.work.*${lease.token}.*\\[y/N\\]`, 's'));
    cli.child.stdin.write(`${answer}\n`);
    expect((await cli.result).code).toBe(code);
    // The CLI waits only 2.5 s for the holder's confirmation.
    if (state === 'lost') await untilLost(lease);
    expect(lease.state).toBe(state);
  });

  it('names the configured instance, and the other keys of the call', async () => {
    const app = await lockers.open(server.url, { namespace: 'shop', instance: 'payments-7' });
    await app.acquire(['transfer:x', 'transfer:y'], { method: 'Bank.transfer' });
    await Promise.all(['transfer:x', 'transfer:y'].map((key) => Lockers.untilVisible(observer, key)));
    expect((await runCli(['list', 'transfer:'], env)).stdout).toMatch(/INSTANCE.*Bank.transfer +payments-7/s);

    const cli = CliProcess.onTerminal(['revoke', 'transfer:x'], env);
    await cli.untilPrinted(/Also holds +shop:transfer:y.*Revoke the lease of payments-7 on .*\[y\/N\]/s);
    cli.child.stdin.write('y\n');
    expect((await cli.result).stdout).toContain('The same call keeps "shop:transfer:y" until it ends.');
  });

  it.concurrent('spares a holder that got the key while the question was open', async () => {
    const first = await hold('changed');
    const cli = CliProcess.onTerminal(['revoke', 'changed'], env);
    await cli.untilPrinted(/\[y\/N\]/);
    await first.release();
    const second = await hold('changed');
    cli.child.stdin.write('y\n');
    expect((await cli.result).code).toBe(1);
    expect(second.state).toBe('held');
  });

  it.concurrent('needs --id for one of several holders, and exits with 75 if the grant outlasts --wait', async () => {
    const options = { permits: 2, lease: '1m' } as const;
    const leases = [await shop.acquire('permits', options), await shop.acquire('permits', options)];
    const { holders } = await Lockers.untilVisible(observer, 'permits', (lock) => lock.holders.length === 2);
    const ambiguous = await runCli(['revoke', 'permits', '--yes'], env);
    expect(ambiguous).toMatchObject({ code: 64, stderr: expect.stringContaining('Choose one with --id') });

    const flags = ['--id', holders[1]!.id, '--reason', 'Stuck import', '--yes', '--wait', '0', '--json'];
    const { code, stdout } = await runCli(['revoke', 'permits', ...flags], env);
    // The outcome is `requested` if this process, which is the holder, stalls and does not confirm within 2.5 s.
    const outcome: unknown = expect.stringMatching(/^(revoked|requested)$/);
    expect([code, JSON.parse(stdout)]).toMatchObject([75, { key: 'shop:permits', outcome, hasEnded: false }]);
    await pollUntil('a lease is lost', () => Promise.resolve(leases.some(({ state }) => state === 'lost')));
    expect(leases.map(({ state }) => state).sort()).toEqual(['held', 'lost']);
    const after = await observer.inspect('permits');
    const reasons = new Map(after.holders.map(({ id, revocation }) => [id, revocation?.reason]));
    expect(reasons).toEqual(
      new Map([
        [holders[0]!.id, undefined],
        [holders[1]!.id, 'Stuck import'],
      ]),
    );
  });
});

describe('jobs and forget-job', () => {
  it('lists an overdue job that no process schedules, until it is forgotten', async () => {
    const app = await lockers.open(server.url, { namespace: 'shop' });
    await app.job('report', every(500), { method: 'Reports.send' }).ring(() => undefined);
    await pollUntil('the job is listed', async () => (await observer.jobs()).length === 1);
    await app.close();
    await pollUntil('the job is overdue', async () => (await observer.jobStatus('report')).overdueMs > 1);

    await pollUntil('the job is overdue', async () => (await observer.jobs())[0]?.states[0]?.code === 'overdue');
    const row = /shop:report +Reports.send +overdue since \S+Z +\S+Z +done /;
    expect(await runCli(['jobs', '--max-overdue', '1ms'], env)).toMatchObject({
      code: 1,
      stdout: expect.stringMatching(row),
    });
    const forgotten = await runCli(['forget-job', 'report'], env);
    expect(forgotten).toMatchObject({ code: 0, stdout: expect.stringContaining('Removed "shop:report"') });
    expect(await observer.jobs()).toEqual([]);
  });
});

describe('run', () => {
  it.concurrent('passes on stdin, the arguments, the token and the exit code, and releases the key', async () => {
    const script = 'read line; echo "$line $1 $LOCK_KEY $LOCK_FENCING_TOKEN"; exit 7';
    const cli = new CliProcess(['run', 'backup', '--', 'sh', '-c', script, 'sh', '--json'], env);
    cli.child.stdin.end('hello\n');
    const token = await cli.untilPrinted(/Acquired "shop:backup" with token (\d+)\n/);
    expect(await cli.result).toMatchObject({ code: 7, stdout: `hello --json shop:backup ${token}\n` });
    expect((await shop.tryAcquire('backup'))?.token).toBeGreaterThan(BigInt(token));
  });

  it.concurrent('exits with 75 and names the holder if the key is busy', async () => {
    await hold('busy', 'Importer.load');
    const result = await runCli(['run', 'busy', '--wait', '0', '--', 'echo', 'ran'], env);
    expect(result).toEqual({ code: 75, stdout: '', stderr: expect.stringContaining('Importer.load') });
  });

  it.concurrent.each([
    ['./no-such-program', 127],
    ['./package.json', 126],
  ])('releases the key if %s cannot be started', async (program, code) => {
    expect(await runCli(['run', program, '--', program], env)).toMatchObject({ code });
    expect(await observer.inspect(program)).toMatchObject({ state: 'free' });
  });
});
