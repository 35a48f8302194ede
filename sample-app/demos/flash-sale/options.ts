import type { Mode } from '../baselines/sale-mode.js';
import { InvalidArgumentError, Option } from 'commander';
import {
  between,
  checkFiles,
  checkLock,
  commandLine,
  databaseOption,
  jsonOption,
  lockOption,
} from '../harness/command-line.js';

export interface SaleOptions {
  readonly buyers: number;
  readonly stock: number;
  readonly workers: number;
  readonly lock?: string;
  readonly database?: string;
  /** At which percentages of the sale a worker is killed, in ascending order. */
  readonly kill?: readonly number[];
  /** At which a worker is stopped beyond its lease. */
  readonly pause?: readonly number[];
  readonly once?: Mode;
  readonly json?: true;
}

const DESCRIPTION =
  'Sells a few items to many buyers in several NestJS processes, first without and then with @Locked.';

const EPILOGUE = `
Exit code: 0 every promise of the sale held, 1 one was broken, 2 it could not run (a bad argument, an unreachable store).

Examples: npm start -- --buyers 5000 --stock 50 --kill
          npm start -- --kill 20,50,80 --pause 10,40,70
          npm start -- --pause --lock redis://localhost --database postgres://user:password@localhost/shop`;

/** @param usage what else there is to see */
export function readOptions(argv: readonly string[], usage: string): SaleOptions {
  const program = commandLine('npm start --', DESCRIPTION)
    .usage(usage)
    .option('--buyers <number>', 'how many buyers; each sends its order twice', between(1, 100_000), 2000)
    .option('--stock <number>', 'how many items there are to sell', between(1, 1_000_000), 100)
    .option('--workers <number>', 'how many order workers (processes)', between(1, 64), 4)
    .addOption(lockOption())
    .addOption(databaseOption('stock and orders'))
    .addOption(
      new Option('--kill [percents]', 'kill -9 a worker in mid-sale and start another; 20,50,80: three times, then')
        .preset('50')
        .argParser(percents),
    )
    .addOption(
      new Option(
        '--pause [percents]',
        'stop a worker between the grant of its lock and BEGIN, beyond its lease, and wake it when others have sold on: ' +
          'under the lock alone, and with its guard in the transaction',
      )
        .preset('0')
        .argParser(percents),
    )
    .addOption(new Option('--once <how>', 'one run instead of two').choices(['locked', 'unguarded', 'unlocked']))
    .addOption(jsonOption())
    .addHelpText('after', EPILOGUE)
    .parse(argv);
  const options = program.opts<SaleOptions>();
  if (options.workers > 1) checkLock(program, options.lock, 'Give --workers 1, or another --lock.');
  checkFiles(program, options);
  return options;
}

/** How the runs of one show differ; the last one is what is promised. */
export function modesOf({ once, pause }: SaleOptions): readonly Mode[] {
  if (once) return [once];
  return pause ? ['unguarded', 'locked'] : ['unlocked', 'locked'];
}

function percents(value: string): number[] {
  const list = value.split(',').map(Number);
  if (/^\d+(,\d+)*$/.test(value) && list.every((percent) => percent < 100)) return list.sort((a, b) => a - b);
  throw new InvalidArgumentError('Give whole numbers from 0 to 99, separated by commas.');
}
