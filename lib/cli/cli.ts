import { createRequire } from 'node:module';
import { Arguments } from './arguments.js';
import type { Command, Streams } from './command.js';
import { doctor } from './commands/doctor.command.js';
import { forgetJob } from './commands/forget-job.command.js';
import { inspect } from './commands/inspect.command.js';
import { jobs } from './commands/jobs.command.js';
import { list } from './commands/list.command.js';
import { pauseJob, resumeJob } from './commands/pause-job.command.js';
import { revoke } from './commands/revoke.command.js';
import { run } from './commands/run.command.js';
import { schema } from './commands/schema.command.js';
import { CliError, describeError } from './errors.js';
import { EXIT } from './exit-codes.js';
import { HELP_FLAG, printCommandHelp, printOverview } from './help.js';
import { TARGET_FLAGS } from './target.js';
import { redirectWarnings } from './warnings.js';

const COMMANDS: ReadonlyMap<string, Command> = new Map(
  Object.entries({
    list,
    inspect,
    revoke,
    jobs,
    'pause-job': pauseJob,
    'resume-job': resumeJob,
    'forget-job': forgetJob,
    run,
    doctor,
    schema,
  }),
);

/** Runs one command line, and returns its exit code. Never rejects. */
export async function runCli(argv: readonly string[], streams: Streams): Promise<number> {
  redirectWarnings((message) => streams.stderr.warn(message));

  try {
    return await dispatch(argv, streams);
  } catch (error) {
    const failure = describeError(error);
    const [name = '', ...rest] = argv;
    if (rest.includes('--json') && !COMMANDS.get(name)?.takesProgram) streams.stdout.json({ error: failure });
    streams.stderr.error(failure.message);
    return failure.exitCode;
  }
}

async function dispatch([name, ...rest]: readonly string[], streams: Streams): Promise<number> {
  if (name === 'help' && rest[0] !== undefined) return await dispatch([rest[0], '--help'], streams);

  if (name === undefined || ['help', '--help', '-h'].includes(name)) {
    printOverview(name === undefined ? streams.stderr : streams.stdout, COMMANDS);
    return name === undefined ? EXIT.usage : EXIT.ok;
  }

  if (name === '--version') {
    const manifest = createRequire(import.meta.url)('nestjs-locked/package.json') as { version: string };
    streams.stdout.line(manifest.version);
    return EXIT.ok;
  }

  const command = COMMANDS.get(name);
  if (!command) throw new CliError(`The first argument must be a command: ${[...COMMANDS.keys()].join(', ')}.`);
  const args = new Arguments(rest, { ...command.flags, ...TARGET_FLAGS, ...HELP_FLAG }, command.takesProgram);
  if (!args.isSet('help')) return await command.execute(args, streams);
  printCommandHelp(streams.stdout, name, command);
  return EXIT.ok;
}
