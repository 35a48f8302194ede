/* How `run` behaves in shell scripts and in a crontab. */

import { jest } from '@jest/globals';
import type { Locker } from '../../../lib/core/index.js';
import { CliProcess, installPython, runCli } from '../../support/cli/cli-process.js';
import { Lockers } from '../../support/cli/lockers.js';
import { type RedisServer, startRedis } from '../../support/servers/redis-server.js';

/**
 * Starts a program on a new terminal, and closes the terminal after the first line of input. Like a login shell, the
 * session leader passes the hangup on to the program. It then prints "hung up", and the program's exit code.
 */
const LOGIN_SHELL = `
import os, pty, signal, subprocess, sys
stdin, stdout = os.dup(0), os.dup(1)
pid, terminal = pty.fork()
if pid:
    os.read(stdin, 1)
    os.close(terminal)
    os.wait()
    sys.exit()
job = subprocess.Popen(sys.argv[2:], stdin=stdin, stdout=stdout, stderr=stdout if sys.argv[1] == 'redirected' else 2)
def hang_up(*_):
    job.send_signal(signal.SIGHUP)
    os.write(stdout, b'hung up\\n')
signal.signal(signal.SIGHUP, hang_up)
os.write(stdout, b'exit %d\\n' % job.wait())
`;
/** Reports SIGHUP, and exits on SIGWINCH. Signals can overtake each other, so wait for an expected report first. */
const REPORT_HANGUP = `trap 'echo got HUP' HUP; trap exit WINCH; echo "parent $PPID."; while :; do sleep 0.1; done`;

// The tests run concurrently, and each one starts processes.
jest.setTimeout(60_000);

const lockers = new Lockers();
let server: RedisServer;
let env: NodeJS.ProcessEnv;
let other: Locker;

beforeAll(async () => {
  await installPython();
  server = await startRedis();
  env = { LOCK_URL: server.url };
  other = await lockers.open(server.url);
}, 120_000);

afterAll(async () => {
  CliProcess.killAll();
  await lockers.stop();
  await server.stop();
});

describe('run in a crontab', () => {
  it.concurrent('runs a short job on only the first of two servers, and prints nothing', async () => {
    const job = ['run', 'report', '--min-hold', '5m', '--quiet', '--', 'echo', 'ran'];
    expect(await runCli(job, env)).toEqual({ code: 0, stdout: 'ran\n', stderr: '' });
    expect(await runCli(job, env)).toEqual({ code: 75, stdout: '', stderr: '' });
  });

  it.concurrent('waits for the end of --min-hold only with --wait', async () => {
    const job = (...flags: string[]) => runCli(['run', 'brief', '--min-hold', '12s', ...flags, '--', 'true'], env);
    expect([(await job()).code, (await job()).code, (await job('--wait', '30s')).code]).toEqual([0, 75, 0]);
  });

  it.concurrent('still prints errors with --quiet', async () => {
    const result = await runCli(['run', 'missing', '-q', '--', './no-such-program'], env);
    expect(result).toMatchObject({ code: 127, stderr: expect.stringMatching(/^Error: .*was not found/) });
  });

  it.concurrent('accepts variables from a file with Windows line endings', async () => {
    const variables = { LOCK_URL: `${server.url}\r`, LOCK_NAMESPACE: 'shop\r' };
    const result = await runCli(['run', 'crlf', '--', 'printenv', 'LOCK_KEY'], variables);
    expect(result).toMatchObject({ code: 0, stdout: 'shop:crlf\n' });
  });

  if (process.platform === 'linux') {
    it.concurrent.each([1, 2])('runs the command if descriptor %d is on a full disk', async (descriptor) => {
      const launcher = ['sh', '-c', `exec "$@" ${descriptor}> /dev/full`, 'sh'];
      const cli = new CliProcess(['run', `full:${descriptor}`, '--', 'sh', '-c', 'exit 7'], env, launcher);
      expect((await cli.result).code).toBe(7);
    });
  }
});

describe('run in a script', () => {
  it.concurrent.each([
    { output: 'redirected', launcher: ['nohup'], isPassedOn: false },
    { output: 'terminal', launcher: [], isPassedOn: true },
  ])('passes a hangup on: $isPassedOn, with $output output', async ({ output, launcher, isPassedOn }) => {
    const args = ['run', `hangup:${output}`, '--', 'sh', '-c', `exec 2>&1; ${REPORT_HANGUP}`];
    const cli = new CliProcess(args, env, ['python3', '-c', LOGIN_SHELL, output, ...launcher]);
    const pid = await cli.untilPrinted(/parent (\d+)\./);
    cli.child.stdin.write('\n');
    await cli.untilPrinted(/hung up/);
    if (isPassedOn) await cli.untilPrinted(/got HUP/);
    process.kill(Number(pid), 'SIGWINCH');
    expect((await cli.result).stdout.includes('got HUP')).toBe(isPassedOn);
  });

  it.concurrent('passes SIGHUP on while the terminal is still there', async () => {
    const args = ['run', 'reload', '--', 'sh', '-c', REPORT_HANGUP];
    const cli = new CliProcess(args, env, ['python3', '-c', LOGIN_SHELL, 'redirected']);
    const pid = Number(await cli.untilPrinted(/parent (\d+)\./));
    process.kill(pid, 'SIGHUP');
    await cli.untilPrinted(/got HUP/);
    process.kill(pid, 'SIGWINCH');
    await cli.untilPrinted(/exit \d/);
    cli.child.stdin.end();
    expect((await cli.result).stdout).toContain('got HUP');
  });

  it.concurrent('releases the key and stops the calling script on Ctrl+C', async () => {
    const inOwnGroup = ['python3', '-c', 'import os, sys; os.setsid(); os.execvp(sys.argv[1], sys.argv[1:])'];
    const launcher = [...inOwnGroup, 'bash', '-c', '"$@"; echo continued', 'bash'];
    const cli = new CliProcess(['run', 'ctrl-c', '--', 'sh', '-c', 'echo ready; exec sleep 60'], env, launcher);
    await cli.untilPrinted(/ready/);
    process.kill(-cli.child.pid!, 'SIGINT');
    expect((await cli.result).stdout).toBe('ready\n');
    expect(await other.inspect('ctrl-c')).toMatchObject({ state: 'free' });
  });

  const linuxSignals = process.platform === 'linux' ? (['SIGPWR', 'SIGSTKFLT'] as const) : [];
  const signals = ['SIGABRT', 'SIGXCPU', 'SIGVTALRM', 'SIGIO', ...linuxSignals] as const;

  it.concurrent('passes on the other signals that would end it and leave the command running', async () => {
    const listener = `for (const s of ${JSON.stringify(signals)}) process.on(s, () => console.log('got', s));
      process.stdin.resume(); console.log('listening')`;
    const cli = new CliProcess(['run', 'signals', '--', process.execPath, '-e', listener], env);
    await cli.untilPrinted(/listening/);
    for (const signal of signals) {
      cli.child.kill(signal);
      await cli.untilPrinted(new RegExp(`got ${signal}`));
    }
    cli.child.stdin.end();
    expect((await cli.result).code).toBe(0);
  });
});
