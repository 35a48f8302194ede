// How `npm run check` and the test commands collect and report their outcomes.
import { existsSync, writeFileSync } from 'node:fs';
import { basename } from 'node:path';
import { readJson } from './manifest.ts';
import { ScriptError } from './script.ts';
import { stage, type StageBody, stageDurations } from './stage.ts';
import { failure, type Outcome, verdict } from './verdict.ts';

/** Returns the outcomes that a command has written to its LOCKED_OUTCOME_FILE. */
export function readOutcomes(file: string): Outcome[] {
  if (!existsSync(file)) return [failure(`✗ ${basename(file)} ended without a result.`)];
  return readJson(file) as Outcome[];
}

export class Report {
  readonly #outcomes: Outcome[] = [];
  readonly #file = process.env.LOCKED_OUTCOME_FILE;

  constructor() {
    // The file is for .ci/run, and not for the processes that this script starts.
    delete process.env.LOCKED_OUTCOME_FILE;
  }

  add(outcome: Outcome): void {
    this.#outcomes.push(outcome);
  }

  /** Runs a stage, and returns whether it succeeded. A failure is printed and counted. */
  async attempt(name: string, body: StageBody): Promise<boolean> {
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
  finish(notes: string[] = []): number {
    if (this.#file) writeFileSync(this.#file, JSON.stringify(this.#outcomes));
    const { lines, exitCode } = verdict(this.#outcomes);
    console.log([`Node ${process.version}: ${stageDurations()}`, ...notes, ...lines].join('\n'));
    return exitCode;
  }
}
