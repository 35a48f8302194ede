/* `pause-job` and `resume-job`. Both succeed if the job is already in the requested state, so that a script can repeat them. */

import { LockUsageError } from '../../core/contract/errors.js';
import type { Locker } from '../../core/locker.js';
import { MAX_REASON_LENGTH } from '../../core/operations/operations.options.js';
import { quote } from '../../core/util/record-text.js';
import { JSON_FLAG } from '../arguments.js';
import type { Command } from '../command.js';
import { CliError } from '../errors.js';
import { EXIT } from '../exit-codes.js';
import { Target } from '../target.js';

const UNKNOWN_JOB = 'No process has started such a job';

export const pauseJob: Command = {
  operands: '<key>',
  summary: 'Pause a scheduled job on all instances',
  description: [
    'Pauses a job on all instances, also across deployments, until `resume-job`. A current run finishes. Pausing the job again replaces the reason, and prints the earlier one.',
  ],
  flags: { reason: { value: '<text>', help: 'The reason that `jobs` and the logs show. Required' }, ...JSON_FLAG },
  examples: ['nightly-report --reason "The bank is down" --namespace shop'],
  exitCodes: { [EXIT.ok]: 'The job is paused', [EXIT.problem]: UNKNOWN_JOB },

  async execute(args, { stdout }) {
    const key = args.getKey();
    const reason = args.getText('reason') ?? '';

    if (reason.trim() === '' || reason.length > MAX_REASON_LENGTH) {
      throw new CliError(
        `Pass --reason with 1 to ${MAX_REASON_LENGTH} characters, to tell others why the job is paused.`,
      );
    }

    const target = new Target(args);
    const earlier = await changeJob(target, key, (locker) => locker.storePause(key, { reason }, 'replace'));

    const job = describeJob(target, key);

    if (args.isSet('json')) {
      stdout.json({ key: target.getFullKey(key), isPaused: true, wasPaused: earlier !== undefined });
    } else if (earlier) {
      stdout.paragraph(`The job ${job} was already paused. Your reason has replaced ${quote(earlier.reason)}.`);
    } else {
      stdout.paragraph(`Paused ${job}. A current run finishes, and \`resume-job\` ends the pause.`);
    }

    return EXIT.ok;
  },
};

export const resumeJob: Command = {
  operands: '<key>',
  summary: 'Resume a paused job',
  description: [
    'Ends the pause of a job. If ticks have become due during the pause, the latest one runs once, unless you pass --skip. The command does not wait for that run.',
  ],
  flags: { skip: { help: 'Do not run a tick of the pause. The job waits for its next tick' }, ...JSON_FLAG },
  examples: ['nightly-report --namespace shop', 'nightly-report --skip --namespace shop'],
  exitCodes: { [EXIT.ok]: 'The job is not paused', [EXIT.problem]: UNKNOWN_JOB },

  async execute(args, { stdout }) {
    const key = args.getKey();
    const target = new Target(args);
    const skip = args.isSet('skip');
    const wasPaused = await changeJob(target, key, (locker) => locker.resumeJob(key, { skip }));

    const job = describeJob(target, key);
    if (args.isSet('json')) stdout.json({ key: target.getFullKey(key), isPaused: false, wasPaused });
    else if (wasPaused && skip) stdout.paragraph(`Resumed ${job}. It waits for its next tick.`);
    else if (wasPaused) stdout.paragraph(`Resumed ${job}. If it has missed ticks, the latest one runs once.`);
    else stdout.paragraph(`The job ${job} is not paused.`);
    return EXIT.ok;
  },
};

/** @throws CliError if there is no such job */
function changeJob<T>(target: Target, key: string, change: (locker: Locker) => Promise<T>): Promise<T> {
  return target.withLocker('inspect', async (locker) => {
    try {
      return await change(locker);
    } catch (error) {
      if (!(error instanceof LockUsageError)) throw error;

      const message = `There is no job ${describeJob(target, key)}. Pass a key that \`jobs\` lists, without the namespace.`;
      throw new CliError(message, EXIT.problem);
    }
  });
}

function describeJob(target: Target, key: string): string {
  return `${quote(target.getFullKey(key))} in ${target.describe()}`;
}
