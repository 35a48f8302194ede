import {
  between,
  checkFiles,
  checkLock,
  commandLine,
  databaseOption,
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
Exit code: 0 with @Locked no money was lost or made and no transfer failed, 1 it was not so, 2 it could not run (a bad argument, an
unreachable store).

A store must notice soon that a process has died. For ZooKeeper that is its session: zookeeper://localhost?session=2s`;

export function readOptions(argv: readonly string[]): TransferOptions {
  const program = commandLine(
    'npm start -- transfer',
    'Two instances of a service send money between the same accounts, first without and then with @Locked. One is stopped in the ' +
      'middle of a transfer for longer than its lease, and one is killed.',
  )
    .option('--transfers <number>', 'how many transfers', between(100, 1_000_000), 1000)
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
