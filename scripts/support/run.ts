import { constants } from 'node:os';
import { execa, type Options } from 'execa';
import { innerEnvironment } from './install.ts';
import { ROOT, ScriptError } from './script.ts';

/** The options of execa that leave the output as one string. */
type CaptureOptions = Pick<Options, 'cwd' | 'env' | 'extendEnv' | 'localDir' | 'preferLocal'>;

const defaults = { cwd: ROOT, preferLocal: true, localDir: ROOT, reject: false };

/** Runs a program without showing its output, and returns its stdout. If it fails, the error contains the output. */
export async function capture(command: string, args: string[], options: CaptureOptions = {}): Promise<string> {
  const result = await execa(command, args, { ...defaults, stdin: 'ignore', ...options });
  if (result.failed) throw new ScriptError(result.message, result.exitCode);
  return result.stdout;
}

/** Like `capture()`, for npm, without the options of the npm process that started this script. */
export const npm = (args: string[], cwd = ROOT) =>
  capture('npm', args, { cwd, env: innerEnvironment(), extendEnv: false, preferLocal: false });

/** Runs a program in the foreground and returns its exit code. Forwards signals, so that the program can clean up. */
export async function run(command: string, args: string[], options: Options = {}): Promise<number> {
  const child = execa(command, args, { ...defaults, stdio: 'inherit', forceKillAfterDelay: false, ...options });
  // In a terminal, Ctrl-C already reaches the whole process group.
  const interrupt = () => process.stdin.isTTY || child.kill('SIGINT');
  const terminate = () => child.kill('SIGTERM');
  process.on('SIGINT', interrupt).on('SIGTERM', terminate);
  const watch = setInterval(() => isOrphan() && terminate(), 500);
  const { exitCode, signal, message } = await child;
  clearInterval(watch);
  process.off('SIGINT', interrupt).off('SIGTERM', terminate);
  if (exitCode !== undefined) return exitCode;
  if (signal === undefined) throw new ScriptError(message);
  return 128 + constants.signals[signal];
}

/** A signal sent to npm only kills the shell between npm and this script, which changes the parent process. */
const PARENT = process.ppid;
const isOrphan = () => process.env.npm_lifecycle_event !== undefined && process.ppid !== PARENT;
