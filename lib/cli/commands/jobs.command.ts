import { formatDuration } from '../../core/operations/describe-lock.js';
import type { JobInfo } from '../../core/operations/lock-info.js';
import { quote } from '../../core/util/record-text.js';
import { JSON_FLAG } from '../arguments.js';
import type { Command } from '../command.js';
import { EXIT } from '../exit-codes.js';
import { printJobTable } from '../output/job-views.js';
import { type Output, styled } from '../output/output.js';
import { Target } from '../target.js';

export const jobs: Command = {
  operands: '[key-prefix]',
  summary: 'List the scheduled jobs',
  description: [
    'Lists the scheduled jobs with their states, their last, current and next runs, their last success and their last error. Times are in UTC. A job that no running process schedules stays in the list until `forget-job` removes it.',
  ],
  flags: {
    'max-overdue': {
      value: '<duration>',
      help: 'Exit with 1 if a job is overdue or failing for longer than this, unless it is paused',
    },
    ...JSON_FLAG,
  },
  examples: ['--namespace shop', '--max-overdue 10m'],
  exitCodes: {
    [EXIT.ok]: 'The jobs were listed',
    [EXIT.problem]: 'A job exceeds --max-overdue, or its record is invalid',
  },

  execute(args, { stdout, stderr }) {
    const [prefix] = args.getOperands(1);
    const maxOverdueMs = args.getDuration('max-overdue') ?? Infinity;
    const target = new Target(args);
    return target.withLocker('inspect', async (locker) => {
      const found = await locker.jobs({ prefix });
      if (args.isSet('json')) stdout.json({ jobs: found });
      else printJobs(stdout, found, target);

      const problems = found.flatMap((job) =>
        findProblems(job, maxOverdueMs).map((text) => `${quote(job.key)}: ${text}`),
      );
      for (const problem of problems) stderr.error(problem);
      return problems.length > 0 ? EXIT.problem : EXIT.ok;
    });
  },
};

/** The job's states decide whether it has a problem. The limit only says for how long a problem is tolerated. */
function findProblems(job: JobInfo, limitMs: number): string[] {
  const { states, error, overdueMs, failingMs } = job;
  if (error !== undefined) return [error];

  const codes = states.filter(({ severity }) => severity !== 'normal').map(({ code }) => code);
  // These two describe the last run. Every other problem holds up the next one.
  const isHeldUp = codes.some((code) => code !== 'failing' && code !== 'late');
  const problems: string[] = [];

  if (isHeldUp && overdueMs > limitMs) problems.push(`The job is overdue by ${formatDuration(overdueMs)}.`);

  if (codes.includes('failing') && failingMs > limitMs) {
    problems.push(`The job has been failing for ${formatDuration(failingMs)}.`);
  }

  // A process that starts ends the delay of a tick that was given up, which must not clear the alert.
  const givenUpMs = getAgeOfGivenUpTick(job);

  if (problems.length === 0 && givenUpMs > limitMs) {
    problems.push(`The job has given up the tick that was due ${formatDuration(givenUpMs)} ago.`);
  }

  return problems;
}

/** Returns 0 unless the job is failing because its last tick was given up. */
function getAgeOfGivenUpTick({ states, lastRun }: JobInfo): number {
  const { since, ageMs = 0 } = states.find(({ code }) => code === 'failing') ?? {};
  if (!since || lastRun?.outcome !== 'givenUp' || !lastRun.tick) return 0;

  const backendTime = since.getTime() + ageMs;
  return backendTime - lastRun.tick.getTime();
}

function printJobs(output: Output, found: readonly JobInfo[], target: Target): void {
  output.line(styled('dim', `Jobs in ${target.describe()}`));
  output.line();
  if (found.length === 0) output.line('No scheduled job was found.');
  else printJobTable(output, found);
}
