#!/usr/bin/env node
import { runCli } from './cli.js';
import { Output } from './output/output.js';

const stdout = new Output(process.stdout);
const stderr = new Output(process.stderr);

void runCli(process.argv.slice(2), { stdout, stderr }).then(async (exitCode) => {
  await Promise.all([stdout.flush(), stderr.flush()]);
  // A driver that is still trying to reach its server would keep the process alive.
  process.exit(exitCode);
});
