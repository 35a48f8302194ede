import {
  integerBetween,
  checkFiles,
  checkLock,
  createCommand,
  databaseOption,
  describeExitCodes,
  jsonOption,
  lockOption,
} from '../harness/command-line.js';

export interface TransferOptions {
  readonly transfers: number;
  readonly lock?: string;
  readonly database?: string;
  readonly json?: true;
}

const EPILOGUE = `
${describeExitCodes('with @Locked, the total balance was unchanged and no transfer failed')}

The backend must detect a dead process quickly. For ZooKeeper, set a short session:
zookeeper://localhost?session=2s`;

export function parseOptions(argv: readonly string[]): TransferOptions {
  const program = createCommand(
    'npm start -- transfer',
    'Two instances transfer money between the same accounts, first without and then with @Locked. During each run, ' +
      'one instance is paused for longer than its lease, and one is killed.',
  )
    .option('--transfers <number>', 'number of transfers per run', integerBetween(100, 1_000_000), 1000)
    .addOption(lockOption())
    .addOption(databaseOption('the accounts'))
    .addOption(jsonOption())
    .addHelpText('after', EPILOGUE)
    .parse(argv);
  const options = program.opts<TransferOptions>();
  checkLock(program, options.lock);
  checkFiles(program, options);
  return options;
}
