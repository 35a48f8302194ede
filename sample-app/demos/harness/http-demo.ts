import {
  checkFiles,
  checkLock,
  createCommand,
  databaseOption,
  describeExitCodes,
  jsonOption,
  lockOption,
  requestsOption,
} from './command-line.js';
import { toDemoResult, type Report } from './report.js';
import type { Demo } from './demo.js';

/** A demo that sends HTTP requests to four processes, first without the lock and then with it. */
interface HttpDemoDefinition<Run> {
  /** The name in `npm start -- <name>`. */
  readonly name: string;
  readonly description: string;
  /** The meaning of exit code 0, for the help text. */
  readonly successCondition: string;
  /** An extra paragraph at the end of the help text. */
  readonly helpNote?: string;
  /** The default and the minimum of `--requests`. */
  readonly requests: readonly [defaultValue: number, min: number];
  /** Describes the data in the database, for the help text. If omitted, the demo has no `--database` option. */
  readonly database?: string;
  readonly report: Report<Run>;
  /** Must import the application's modules dynamically, because ConfigModule reads the environment at import time. */
  readonly run: (requests: number) => Promise<readonly Run[]>;
}

interface Options {
  readonly requests: number;
  readonly lock?: string;
  readonly database?: string;
  readonly json?: true;
}

export function defineHttpDemo<Run>(demo: HttpDemoDefinition<Run>): (argv: readonly string[]) => Demo {
  return (argv) => {
    const program = createCommand(`npm start -- ${demo.name}`, demo.description)
      .addOption(requestsOption(...demo.requests))
      .addOption(lockOption());
    if (demo.database !== undefined) program.addOption(databaseOption(demo.database));
    const exitCodes = describeExitCodes(demo.successCondition);
    program
      .addOption(jsonOption())
      .addHelpText('after', `\n${[exitCodes, demo.helpNote ?? ''].join('\n\n').trimEnd()}`)
      .parse(argv);
    const options = program.opts<Options>();
    checkLock(program, options.lock);
    checkFiles(program, options);
    const { requests, lock, database, json } = options;
    return { lock, database, run: async () => toDemoResult(await demo.run(requests), demo.report, json) };
  };
}
