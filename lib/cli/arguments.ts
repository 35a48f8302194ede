import { parseArgs } from 'node:util';
import { type DurationBounds, parseDuration } from '../core/contract/duration.js';
import { CliError } from './errors.js';

export interface Flag {
  /** The placeholder in the help page, such as `<name>`. A flag without one is a switch. */
  readonly value?: string;
  readonly short?: string;
  readonly help: string;
}

export type Flags = Readonly<Record<string, Flag>>;

export const JSON_FLAG: Flags = { json: { help: 'Print JSON instead of text' } };

const URL_WITH_PASSWORD = /^[a-z][\w+.-]*:\/\/[^/]*:.*@/is;

/** The parsed arguments of one command. Its errors never repeat an operand, which may be a misplaced URL. */
export class Arguments {
  /** The words after `--`, if the command takes a program. */
  readonly program: readonly string[];
  readonly #operands: readonly string[];
  readonly #values: Readonly<Record<string, unknown>>;

  /** @throws CliError if an option is unknown or lacks its value */
  constructor(args: readonly string[], flags: Flags, takesProgram = false) {
    const end = takesProgram && args.includes('--') ? args.indexOf('--') : args.length;
    const { values, positionals } = parse(args.slice(0, end), flags);

    if (positionals.some((operand) => URL_WITH_PASSWORD.test(operand))) {
      throw new CliError('An argument looks like a backend URL. Pass the URL with --url, or set LOCK_URL.');
    }

    this.program = args.slice(end + 1);
    this.#operands = positionals;
    this.#values = values;
  }

  isSet(name: string): boolean {
    return this.#values[name] !== undefined;
  }

  getText(name: string): string | undefined {
    const value = this.#values[name];
    return typeof value === 'string' ? value : undefined;
  }

  /** Returns the duration in ms. Only `0` needs no unit. */
  getDuration(name: string, bounds?: DurationBounds): number | undefined {
    const text = this.getText(name);
    return text === undefined ? undefined : parseDuration(`--${name}`, text, bounds);
  }

  /** @throws CliError if there are more than `max` operands */
  getOperands(max: number, advice = 'Put quotes around a value that contains spaces.'): readonly string[] {
    const count = this.#operands.length;
    if (count > max) throw new CliError(`Too many arguments: expected at most ${max}, got ${count}. ${advice}`);
    return this.#operands;
  }

  /** @throws CliError unless there is exactly one operand */
  getKey(advice?: string): string {
    const [key] = this.getOperands(1, advice);
    if (key === undefined) throw new CliError('The key is missing. Pass it after the name of the command.');
    return key;
  }
}

function parse(args: string[], flags: Flags) {
  const options = Object.entries(flags).map(
    ([name, { value, short }]) => [name, { type: value ? 'string' : 'boolean', ...(short && { short }) }] as const,
  );

  try {
    return parseArgs({ args, options: Object.fromEntries(options), allowPositionals: true });
  } catch (error) {
    // The rest of Node's message recommends `--`, which has another meaning in `run`.
    const [problem] = (error as Error).message.split(/\.\s/);
    throw new CliError(`${String(problem)}. Use --help to list the options.`);
  }
}
