// Prints one total for the outcome files of several test commands. Used by .ci/run.
import { existsSync, readFileSync } from 'node:fs';
import { basename } from 'node:path';
import { failure, verdict } from './support/verdict.mjs';

const read = (file) =>
  existsSync(file) ? JSON.parse(readFileSync(file, 'utf8')) : [failure(`✗ ${basename(file)} ended without a result.`)];

const { lines, exitCode } = verdict(process.argv.slice(2).flatMap(read));
console.log(['', 'Total:', ...lines].join('\n'));
process.exitCode = exitCode;
