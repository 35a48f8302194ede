import { formatDuration } from '../../core/operations/describe-lock.js';
import type { JobInfo } from '../../core/operations/lock-info.js';
import { quote } from '../../core/util/record-text.js';
import { JSON_FLAG } from '../arguments.js';
import type { Command } from '../command.js';
import { EXIT } from '../exit-codes.js';
import { formatKey } from '../output/lock-views.js';
import { type Output, styled, type Text } from '../output/output.js';
import { printTable } from '../output/table.js';
import { Target } from '../target.js';

const OUTCOMES = { done: styled('green', 'done'), failed: styled('red', 'failed'), givenUp: styled('red', 'given up') };

export const jobs: Command = {
  operands: '[key-prefix]',
  summary: 'List the scheduled jobs',
  description: [
    'Lists the scheduled jobs with their last and next runs. Times are in UTC. A job that no running process schedules stays in the list until `forget-job` removes it.',
  ],
  flags: {
    'max-overdue': { value: '<duration>', help: 'Exit with 1 if a job is overdue by more than this' },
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
      const problems = found.filter(({ overdueMs, error }) => error !== undefined || overdueMs > maxOverdueMs);

      for (const { key, error, overdueMs } of problems) {
        stderr.error(`${quote(key)}: ${error ?? `The job is overdue by ${formatDuration(overdueMs)}.`}`);
      }

      return problems.length > 0 ? EXIT.problem : EXIT.ok;
    });
  },
};

function printJobs(output: Output, found: readonly JobInfo[], target: Target): void {
  output.line(styled('dim', `Jobs in ${target.describe()}`));
  output.line();
  if (found.length === 0) output.line('No scheduled job was found.');
  else printTable(output, ['Key', 'Method', 'Last run', 'Outcome', 'Took', 'Next due', 'Notes'], found.map(toRow));
}

function toRow(job: JobInfo): Text[] {
  const { key, method = '-', lastRun, nextDue } = job;
  const outcome = lastRun ? OUTCOMES[lastRun.outcome] : '-';
  const took = lastRun ? formatDuration(lastRun.endedAt.getTime() - lastRun.startedAt.getTime()) : '-';
  return [formatKey(key), method, formatTime(lastRun?.startedAt), outcome, took, formatTime(nextDue), getNotes(job)];
}

function getNotes({ running, overdueMs, error }: JobInfo): Text {
  if (error !== undefined) return styled('red', 'invalid record');
  const notes = running ? [`running since ${formatTime(running.startedAt)}`] : [];
  if (overdueMs > 0) notes.push(`overdue by ${formatDuration(overdueMs)}`);
  return styled('yellow', notes.join(', '));
}

function formatTime(time: Date | undefined): string {
  return time?.toISOString().replace(/\.\d+Z$/, 'Z') ?? '-';
}
