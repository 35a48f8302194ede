/*
 * `run` resembles `flock`. Its help lists the differences that a script can work around. These remain:
 *
 * - Ctrl+C reaches the command even if a script started `run` with `&`.
 * - Invalid UTF-8 in arguments and variables is replaced with U+FFFD.
 * - The soft limit of open files is raised to the hard limit.
 */

import { basename } from 'node:path';
import { MAX_LEASE_MS } from '../../core/contract/deadline.js';
import { LockAbortedError, LockBusyError, LockTimeoutError } from '../../core/contract/errors.js';
import type { CallOptions } from '../../core/contract/options.js';
import type { Lease } from '../../core/lease/lease.js';
import type { Locker } from '../../core/locker.js';
import { quote } from '../../core/util/record-text.js';
import type { Command } from '../command.js';
import { CliError, describeError } from '../errors.js';
import { EXIT } from '../exit-codes.js';
import { warnAboutOtherNamespaces } from '../lock-results.js';
import { printChains, printLockDetails } from '../output/lock-views.js';
import type { Output } from '../output/output.js';
import { runUnderLease } from '../run/run-under-lease.js';
import { SignalRelay } from '../run/signal-relay.js';
import { Target } from '../target.js';
import { prepareSettings } from '../../core/prepared-calls.js';
import { refuseUpperCaseId } from '../../core/diagnostics/id-case.js';
import { getProbe } from '../../core/locker-probe.js';

/** A shorter lease leaves less than 100 ms to kill the command before the key can be granted again. */
const MIN_LEASE_MS = 1_000;
/**
 * Why a key with an upper-case ID is refused. An application usually locks an ID in lower case, but the ID may be part
 * of the application's namespace or of a job's key, which keep their spelling.
 */
const UNKNOWN_SPELLING = 'this command cannot know which spelling the application locks';
const SEPARATOR_ADVICE = 'Put -- between the key and the command: nestjs-locked run <key> -- <command>';

export const run: Command = {
  operands: '<key> -- <command>',
  summary: 'Hold a lock while a command runs',
  description: [
    'Acquires the key, runs the command in its own process group, and releases the key when every process of the group has exited. Signals are passed on to the group. The command gets the fencing token in LOCK_FENCING_TOKEN, and the full key in LOCK_KEY.',
    'If the lease is lost, the group is killed immediately. If it is revoked, the group gets SIGTERM, and is killed after at most half a lease.',
    '`kill -9` of this program leaves the command running without the lock.',
    'These signals are passed on: SIGINT, SIGTERM, SIGHUP, SIGQUIT, SIGALRM, SIGUSR1, SIGUSR2, SIGABRT, SIGXCPU, SIGVTALRM, SIGIO, SIGPWR, SIGSTKFLT and SIGWINCH. Ctrl+Z is ignored, because it would stop the renewals but not the command. If Ctrl+C ends the command, this program releases the key and ends by SIGINT, so that a calling script stops too. If neither stdout nor stderr is a terminal, as under nohup, the command outlives your terminal.',
    "Unlike with flock, descriptors 3 to 15 are closed, and the command gets the signals that its caller ignores. Put `3> file` or `trap '' HUP` inside `sh -c`. Bash's `<(…)` works.",
    'The command cannot open /dev/tty, so password prompts fail. In the background, add `< /dev/null`.',
    'Only `run` creates a SQLite file, a table or a collection, and only where your application would. Every command that connects creates the ZooKeeper root.',
  ],
  flags: {
    wait: {
      value: '<duration>',
      help: 'How long to wait for the key. 0 makes one attempt. Default: 15s, or 0 with --min-hold',
    },
    lease: { value: '<duration>', help: 'The length of the lease, which is renewed. At least 1s. Default: 10s' },
    'min-hold': { value: '<duration>', help: 'Keep the key for at least this long, even if the command ends sooner' },
    allow: { value: '<ids>', help: 'The risks to accept, as in `strict.allow`. Separate IDs with commas' },
    quiet: { short: 'q', help: 'Print only warnings and errors. A busy key is not reported' },
  },
  examples: [
    'migrate -n shop --wait 10m -- npm run migrate',
    "backup --wait 0 -- sh -c 'pg_dump shop | gzip > shop.gz'",
    'report --min-hold 5m --quiet -- ./send-report',
  ],
  exitCodes: {
    [EXIT.ok]: "The command succeeded. Any code that is not listed here is the command's own",
    [EXIT.busy]: 'The key stayed busy, and the command did not run',
    [EXIT.lost]: 'The lease was lost or revoked',
    [EXIT.notExecutable]: 'The command could not be started',
    [EXIT.notFound]: 'The command was not found',
  },
  takesProgram: true,

  execute(args, { stderr }) {
    const key = args.getKey(SEPARATOR_ADVICE);
    const [program, ...programArgs] = args.program;
    if (!program) throw new CliError(`The command is missing. ${SEPARATOR_ADVICE}`);

    if (process.platform === 'win32') {
      throw new CliError('`run` needs process groups, which Windows does not have. Use WSL or a container.');
    }

    const minHold = args.getDuration('min-hold', { max: MAX_LEASE_MS });
    // A second server that waited for the end of the minimum hold would repeat the job.
    const wait = args.getDuration('wait') ?? (minHold ? 0 : undefined);
    const lease = args.getDuration('lease', { min: MIN_LEASE_MS, max: MAX_LEASE_MS });
    const target = new Target(args);

    if (minHold && target.scheme === 'zookeeper') {
      throw new CliError("On ZooKeeper, --min-hold would end with this process. Use: -- sh -c 'sleep 60 & exec …'");
    }

    const progress = args.isSet('quiet') ? undefined : stderr;
    return target.withLocker('lock', async (locker) => {
      // A log on a full disk must neither prevent the command nor change its exit code.
      for (const stream of [process.stdout, process.stderr]) stream.removeAllListeners('error').on('error', () => {});
      const signals = new SignalRelay();
      // Other processes can read this name, so it omits the arguments, which may contain passwords.
      const method = `nestjs-locked run ${basename(program).slice(0, 50)}`;
      const fullKey = target.getFullKey(key);
      refuseUpperCaseId(key, target.namespace, getProbe(locker).context.strict, UNKNOWN_SPELLING);
      progress?.line(`Locking ${quote(fullKey)} in ${target.describe()}`);
      await warnAboutOtherNamespaces(locker, fullKey, stderr);
      const held = await acquire(locker, key, { wait, lease, minHold, method }, signals, progress);
      if (!held) return EXIT.busy;
      progress?.line(`Acquired ${quote(fullKey)} with token ${String(held.token)}`);

      try {
        signals.assertNotInterrupted();
        const command = { program, args: programArgs, leaseMs: prepareSettings(locker, { lease }).leaseMs };
        return await stderr.deferDuring(() => runUnderLease(command, held, signals));
      } finally {
        await release(held, stderr);
      }
    });
  },
};

/** Reports a busy key to `output` and throws. Without `output`, returns `undefined` instead. */
async function acquire(
  locker: Locker,
  key: string,
  options: CallOptions,
  signals: SignalRelay,
  output: Output | undefined,
): Promise<Lease | undefined> {
  try {
    return await locker.acquire(key, { ...options, signal: signals.interrupted });
  } catch (error) {
    if (error instanceof LockAbortedError) signals.assertNotInterrupted();
    if (!(error instanceof LockBusyError || error instanceof LockTimeoutError)) throw error;
    if (!output) return undefined;
    const lock = await locker.inspect(key);
    printLockDetails(output, lock);
    printChains(output, lock.chains, [lock]);
    output.line();
    throw new CliError(
      `The command did not run, because ${quote(lock.key)} was busy. Try again, or increase --wait.`,
      EXIT.busy,
    );
  }
}

/** The command has ended by now, so a failed release only delays the next holder. */
async function release(lease: Lease, output: Output): Promise<void> {
  try {
    await lease.release();
  } catch (error) {
    output.warn(`${quote(lease.storeKey)} stays locked until its lease expires. ${describeError(error).message}`);
  }
}
