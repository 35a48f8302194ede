import { quote } from '../../core/util/record-text.js';
import { JSON_FLAG } from '../arguments.js';
import type { Command } from '../command.js';
import { EXIT } from '../exit-codes.js';
import { Target } from '../target.js';

export const forgetJob: Command = {
  operands: '<key>',
  summary: 'Remove a deleted job from the list of jobs',
  description: [
    'Removes a job from the list that `jobs` shows, after it was deleted from the code. Its record of past runs stays. This does not stop the job: a process that still has it adds it again.',
  ],
  flags: JSON_FLAG,
  examples: ['nightly-report --namespace shop'],
  exitCodes: { [EXIT.ok]: 'The job was removed', [EXIT.problem]: 'The list has no such job' },

  execute(args, { stdout }) {
    const key = args.getKey();
    const target = new Target(args);
    return target.withLocker('inspect', async (locker) => {
      const isRemoved = await locker.forgetJob(key);
      const fullKey = target.getFullKey(key);
      if (args.isSet('json')) stdout.json({ key: fullKey, isRemoved });
      else if (isRemoved) stdout.paragraph(`Removed ${quote(fullKey)} from the jobs in ${target.describe()}.`);
      else stdout.paragraph(`There is no job ${quote(fullKey)} in ${target.describe()}.`);
      return isRemoved ? EXIT.ok : EXIT.problem;
    });
  },
};
