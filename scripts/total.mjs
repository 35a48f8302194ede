// Prints one total for the outcome files of several test commands. Used by .ci/run.
import { readOutcomes } from './support/report.mjs';
import { verdict } from './support/verdict.mjs';

const { lines, exitCode } = verdict(process.argv.slice(2).flatMap(readOutcomes));
console.log(['', 'Total:', ...lines].join('\n'));
process.exitCode = exitCode;
