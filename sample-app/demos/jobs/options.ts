import {
  integerBetween,
  checkLock,
  createCommand,
  describeExitCodes,
  jsonOption,
  lockOption,
} from '../harness/command-line.js';

export interface JobsOptions {
  readonly ticks: number;
  readonly lock?: string;
  readonly json?: true;
}

const EPILOGUE = `
${describeExitCodes("with once: 'tick', every tick ran exactly once")}

The backend must detect a dead process within 3 s. For ZooKeeper, set a short session:
zookeeper://localhost?session=2s`;

export function parseOptions(argv: readonly string[]): JobsOptions {
  const program = createCommand(
    'npm start -- jobs',
    'Runs three variants of a cron job on four instances. Some instances are killed or paused during a run.',
  )
    // Four ticks are the minimum that includes one kill and one pause.
    .option('--ticks <number>', 'number of ticks, 4 s apart', integerBetween(4, 1_000), 6)
    .addOption(lockOption())
    .addOption(jsonOption())
    .addHelpText('after', EPILOGUE)
    .parse(argv);
  const options = program.opts<JobsOptions>();
  checkLock(program, options.lock);
  return options;
}
