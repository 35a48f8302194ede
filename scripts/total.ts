// Prints one total for the outcome files of several test commands. Used by .ci/run.
import { readOutcomes } from './support/report.ts';
import { verdict } from './support/verdict.ts';

const { lines, exitCode } = verdict(process.argv.slice(2).flatMap(readOutcomes));
console.log(['', 'Total:', ...lines].join('\n'));
process.exitCode = exitCode;
