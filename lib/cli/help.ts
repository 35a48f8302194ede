import type { Flags } from './arguments.js';
import type { Command } from './command.js';
import { EXIT } from './exit-codes.js';
import { type Output, styled } from './output/output.js';
import { printFields } from './output/table.js';
import { TARGET_FLAGS } from './target.js';

export const HELP_FLAG: Flags = { help: { short: 'h', help: 'Show this page' } };

const COMMON_EXIT_CODES = {
  [EXIT.usage]: 'The arguments are invalid, or the driver is not installed',
  [EXIT.unavailable]: 'The backend is unreachable, or is not set up',
};

export function printOverview(output: Output, commands: ReadonlyMap<string, Command>): void {
  output.line(styled('bold', 'Usage:'), ' nestjs-locked <command> [options]');
  output.line();
  output.line('Shows, revokes and takes the locks of an application that uses nestjs-locked.');
  const rows = [...commands].map(([name, { operands, summary }]) => [`${name} ${operands}`, summary] as const);
  printSection(output, 'Commands', rows);
  printTargetFlags(output);
  output.line();
  output.line('`nestjs-locked <command> --help` shows the options and exit codes of a command.');
}

export function printCommandHelp(output: Output, name: string, command: Command): void {
  output.line(styled('bold', 'Usage:'), ` nestjs-locked ${name} [options] ${command.operands}`.trimEnd());

  for (const paragraph of command.description) {
    output.line();
    output.paragraph(paragraph);
  }

  printSection(output, 'Options', toRows({ ...command.flags, ...HELP_FLAG }));
  printTargetFlags(output);
  printSection(output, 'Exit codes', Object.entries({ ...COMMON_EXIT_CODES, ...command.exitCodes }));
  output.heading('Examples:');
  for (const example of command.examples) output.line(`  nestjs-locked ${name} ${example}`.trimEnd());
}

function printTargetFlags(output: Output): void {
  printSection(output, 'Backend options (use the same values as the application)', toRows(TARGET_FLAGS));
}

function printSection(output: Output, title: string, rows: readonly (readonly [string, string])[]): void {
  output.heading(`${title}:`);
  printFields(output, rows);
}

function toRows(flags: Flags): [string, string][] {
  return Object.entries(flags).map(([name, { short, value, help }]) => [
    `${short ? `-${short}, ` : ''}--${name} ${value ?? ''}`.trimEnd(),
    help,
  ]);
}
