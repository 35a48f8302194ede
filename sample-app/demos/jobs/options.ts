import { between, checkLock, commandLine, jsonOption, lockOption } from '../harness/command-line.js';

export interface JobsOptions {
  readonly ticks: number;
  readonly lock?: string;
  readonly json?: true;
}

const EPILOGUE = `
Exit code: 0 with \`once: 'tick'\` every tick was done once, 1 one was not, 2 it could not run (a bad argument, an unreachable store).

A store must notice within 3 s that a process has died. For ZooKeeper that is its session: zookeeper://localhost?session=2s`;

export function readOptions(argv: readonly string[]): JobsOptions {
  const program = commandLine(
    'npm start -- jobs',
    'Four instances of a service have the same scheduled job, in three ways at once. Some are killed or stopped while they run it.',
  )
    // The first four have one accident of each kind.
    .option('--ticks <number>', 'how often the job is due, every 4 s', between(4, 1_000), 6)
    .addOption(lockOption())
    .addOption(jsonOption())
    .addHelpText('after', EPILOGUE)
    .parse(argv);
  const options = program.opts<JobsOptions>();
  checkLock(program, options.lock);
  return options;
}
