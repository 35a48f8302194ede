// How `npm run check` and the test commands collect and report their outcomes.
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { basename } from 'node:path';
import { ScriptError } from './script.ts';
import { stage, stageDurations } from './stage.ts';
import { failure, verdict } from './verdict.ts';

/** Returns the outcomes that a command has written to its LOCKED_OUTCOME_FILE. */
export function readOutcomes(file) {
  if (!existsSync(file)) return [failure(`✗ ${basename(file)} ended without a result.`)];
  return JSON.parse(readFileSync(file, 'utf8'));
}

export class Report {
  /** @type {import('./verdict.ts').Outcome[]} */
  #outcomes = [];
  #file = process.env.LOCKED_OUTCOME_FILE;

  constructor() {
    // The file is for .ci/run, and not for the processes that this script starts.
    delete process.env.LOCKED_OUTCOME_FILE;
  }

  add(outcome) {
    this.#outcomes.push(outcome);
  }

  /** Runs a stage, and returns whether it succeeded. A failure is printed and counted. */
  async attempt(name, body) {
    try {
      await stage(name, body);
      return true;
    } catch (error) {
      console.log(error instanceof ScriptError ? error.message : error);
      this.add(failure(`✗ ${name}`));
      return false;
    }
  }

  /** Prints the summary, and returns the exit code. `notes` are lines for the reader that fail nothing. */
  finish(notes = []) {
    if (this.#file) writeFileSync(this.#file, JSON.stringify(this.#outcomes));
    const { lines, exitCode } = verdict(this.#outcomes);
    console.log([`Node ${process.version}: ${stageDurations()}`, ...notes, ...lines].join('\n'));
    return exitCode;
  }
}
