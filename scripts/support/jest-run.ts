import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { readJson } from './manifest.ts';
import { findProject, type ProjectName } from './projects.ts';
import { capture, run } from './run.ts';
import { ROOT, ScriptError } from './script.ts';
import { seconds } from './stage.ts';

export interface TestResult {
  readonly fullName: string;
  readonly status: string;
  readonly failureMessages: readonly string[];
}

export interface SpecResult {
  /** The absolute path of the spec. */
  readonly name: string;
  readonly status: string;
  readonly message: string;
  readonly startTime: number;
  readonly endTime: number;
  readonly assertionResults: readonly TestResult[];
}

/** The parts of the output of `jest --json` that the scripts read. */
export interface JestResults {
  readonly numPassedTests: number;
  readonly numFailedTests: number;
  readonly numPendingTests: number;
  readonly numTodoTests: number;
  readonly numRuntimeErrorTestSuites: number;
  readonly testResults: readonly SpecResult[];
}

export interface JestRun {
  readonly code: number;
  /** Missing if Jest was interrupted. */
  readonly results: JestResults | undefined;
  readonly retries?: string[];
}

/** Returns those of `projects` in which the arguments for Jest select a spec. */
export async function findSelectedProjects(args: string[], projects: ProjectName[]): Promise<ProjectName[]> {
  const env = { LOCKED_PROJECTS: projects.join(',') };
  const specs = JSON.parse(await capture('jest', [...args, '--listTests', '--json'], { env })) as string[];
  if (specs.length === 0) throw new ScriptError(`No spec matches ${args.join(' ')}.`);
  const selected = new Set(specs.map((spec) => findProject(relative(ROOT, spec))));
  return projects.filter((name) => selected.has(name));
}

/** Runs Jest in the foreground, and returns what `evaluateRun()` needs. */
export async function runJest(args: string[], env: NodeJS.ProcessEnv): Promise<JestRun> {
  const folder = mkdtempSync(join(tmpdir(), 'nestjs-locked-jest-'));
  const [resultFile, retryLog] = [join(folder, 'results.json'), join(folder, 'retries.log')];
  try {
    const options = { env: { ...env, LOCKED_RETRY_LOG: retryLog }, stdio: ['ignore', 'inherit', 1] } as const;
    const code = await run('jest', [...args, '--json', `--outputFile=${resultFile}`], options);
    const retries = existsSync(retryLog) ? readFileSync(retryLog, 'utf8').trimEnd().split('\n') : [];
    const results = existsSync(resultFile) ? (readJson(resultFile) as JestResults) : undefined;
    if (results) printSlowest(results);
    return { code, retries, results };
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

function printSlowest({ testResults }: JestResults): void {
  const files = testResults.map(({ name, startTime, endTime }) => ({ name, ms: endTime - startTime }));
  console.log('Slowest spec files:');
  for (const { name, ms } of files.sort((a, b) => b.ms - a.ms).slice(0, 10)) {
    console.log(`${seconds(ms).padStart(10)}  ${relative(ROOT, name)}`);
  }
}
