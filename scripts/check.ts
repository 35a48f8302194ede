// `npm run check`: the static checks.
import pMap from 'p-map';
import { buildForTests } from './support/build.ts';
import { installCheckTools, WITH_CHECK_TOOLS } from './support/check-tools.ts';
import { Report } from './support/report.ts';
import { capture } from './support/run.ts';
import { main } from './support/script.ts';

type Command = [program: string, ...args: string[]];

const CHECKS: Record<string, Command> = {
  'lint and types': ['oxlint'],
  format: ['oxfmt', '--check', '.'],
  imports: ['depcruise', 'lib', 'sample-app'],
  'unused code': ['knip', '--no-progress'],
  'public API': ['node', 'scripts/api.ts'],
};

await main(async () => {
  await installCheckTools();
  const report = new Report();
  const runCheck = async ([name, [command, ...args]]: [string, Command]) => {
    const hasPassed = await report.attempt(name, async () => {
      await capture(command, args, WITH_CHECK_TOOLS);
    });
    if (hasPassed) report.add({ passed: 1, failed: 0, problems: [], retries: [] });
  };
  const isBuilt = await report.attempt('build', async () => ((await buildForTests()) ? '' : '(up to date)'));
  if (isBuilt) await pMap(Object.entries(CHECKS), runCheck, { concurrency: 2 });
  return report.finish();
});
