import {
  checkFiles,
  checkLock,
  commandLine,
  databaseOption,
  jsonOption,
  lockOption,
  requestsOption,
} from './command-line.js';
import { outcomeOf, type Report } from './report.js';
import type { Show } from './show.js';

/** A show in which four processes get requests, without the lock first, and then with it. */
interface RequestsShow<Run> {
  /** As in `npm start -- <name>`. */
  readonly name: string;
  readonly description: string;
  /** What the exit code 0 means. */
  readonly promise: string;
  /** More to read behind the options. */
  readonly remark?: string;
  /** How many requests come, unless told, and how few it takes. */
  readonly requests: readonly [preset: number, least: number];
  /** What is in the database; a show without one takes no URL of it. */
  readonly database?: string;
  readonly report: Report<Run>;
  /** It imports its modules only now: ConfigModule reads the environment while they are being loaded. */
  readonly run: (requests: number) => Promise<readonly Run[]>;
}

interface Options {
  readonly requests: number;
  readonly lock?: string;
  readonly database?: string;
  readonly json?: true;
}

export function requestsShow<Run>(show: RequestsShow<Run>): (argv: readonly string[]) => Show {
  return (argv) => {
    const program = commandLine(`npm start -- ${show.name}`, show.description)
      .addOption(requestsOption(...show.requests))
      .addOption(lockOption());
    if (show.database !== undefined) program.addOption(databaseOption(show.database));
    const exits = `Exit code: 0 ${show.promise}, 1 this was not so, 2 it could not run (a bad argument, an unreachable store).`;
    program
      .addOption(jsonOption())
      .addHelpText('after', `\n${[exits, show.remark ?? ''].join('\n\n').trimEnd()}`)
      .parse(argv);
    const options = program.opts<Options>();
    checkLock(program, options.lock);
    checkFiles(program, options);
    const { requests, lock, database, json } = options;
    return { lock, database, run: async () => outcomeOf(await show.run(requests), show.report, json) };
  };
}
