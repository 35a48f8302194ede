import { appendFileSync, existsSync } from 'node:fs';
import { Command, InvalidArgumentError, Option } from 'commander';
import { BENCHMARKS } from './catalogue.js';
import { describeCommit, describeMachine } from './page/environment.js';
import { createPageTasks } from './page/measure-page.js';
import { PLAN } from './page/plan.js';
import { writePage } from './page/write-page.js';
import type { Benchmark } from './support/benchmark.js';
import { measureCases } from './support/measure.js';
import { getBuildLabel, listOwnCases, withOtherBuild } from './support/other-build.js';
import { printSamples } from './support/report.js';
import { runAll, type Task } from './support/run-all.js';

/** The options that page/plan.ts sets for each benchmark of the page. */
const PLANNED_OPTIONS = ['rounds', 'seconds', 'only', 'compareWith'];

interface Options {
  readonly rounds: number;
  readonly seconds: number;
  readonly all: boolean;
  readonly only: string;
  readonly compareWith?: readonly string[];
  readonly save?: string;
  readonly report?: true;
  readonly resume?: true;
  readonly render?: true;
}

const program: Command = new Command('npm run bench --')
  .description(
    `Compares nestjs-locked with baselines and other lock libraries.\nBenchmarks: ${Object.keys(BENCHMARKS).join(', ')}`,
  )
  .argument('[names...]', 'the benchmarks to run (default: all)')
  .option('--rounds <n>', 'rounds per benchmark', parsePositiveInteger, 5)
  .option('--seconds <n>', 'how long each case is measured per round', parsePositiveInteger, 2)
  .option('--all', 'show each case at every retry interval, not only at its best', false)
  .option('--only <a,b>', 'run only the baseline and the cases whose names contain one of these strings', '')
  .option(
    '--compare-with <path>',
    'add another build: a file from npm pack, or a built checkout, such as . for this one (repeatable)',
    addBuild,
  )
  .addOption(
    new Option('--save <file>', 'append the rounds of each benchmark as a line of JSON').conflicts([
      'report',
      'render',
    ]),
  )
  .addOption(
    new Option('--report', 'save the results in bench/results, and regenerate the performance page').conflicts(
      PLANNED_OPTIONS,
    ),
  )
  .addOption(
    new Option('--resume', 'like --report, but keep the results that are saved for this commit')
      .implies({ report: true })
      .conflicts(PLANNED_OPTIONS),
  )
  .addOption(new Option('--render', 'only regenerate the performance page from the saved results').conflicts('report'))
  .parse();

const options = program.opts<Options>();
const { rounds, all, only, seconds, compareWith = [], save, report, resume = false, render } = options;
const scale = { ms: seconds * 1000 };

const available = report ? PLAN.map(({ name }) => name) : Object.keys(BENCHMARKS);
const unknown = program.args.filter((name) => !available.includes(name));
if (unknown.length > 0)
  program.error(`Unknown benchmark: ${unknown.join(', ')}. Choose from: ${available.join(', ')}.`, { exitCode: 2 });
const selected = available.filter((name) => program.args.length === 0 || program.args.includes(name));

if (!render) {
  console.log(`Node ${process.version}, ${describeMachine()}`);
  const entries = PLAN.filter(({ name }) => selected.includes(name));
  const failed = await runAll(report ? createPageTasks(entries, { getBenchmark, resume }) : selected.map(createTask));
  if (failed.length > 0) {
    const hint = report ? ' The other results are saved, and --resume measures what is missing.' : '';
    program.error(`These benchmarks failed: ${failed.join(', ')}.${hint}`);
  }
}
if (render ?? report) writePage();

function getBenchmark(name: string, otherBuilds: readonly string[] = []): Benchmark {
  const bench = BENCHMARKS[name];
  if (!bench) throw new Error(`The benchmark ${name} is not in catalogue.ts.`);
  return otherBuilds.reduce((extended, path) => withOtherBuild(extended, path), bench);
}

function createTask(name: string): Task {
  return {
    name,
    run: async () => {
      const bench = getBenchmark(name, compareWith);
      const rows = await measureCases(bench, { rounds, scale, only });
      if (save) appendFileSync(save, `${JSON.stringify({ name, commit: describeCommit(), rows })}\n`);
      printSamples(rows, bench, all);
      for (const own of listOwnCases(bench)) {
        const labels = [...compareWith.map((path) => getBuildLabel(own, path)), own];
        const builds = labels.flatMap((label) => rows.filter((row) => row.case === label));
        if (builds.length > 1) printSamples(builds, bench, all);
      }
    },
  };
}

function addBuild(path: string, earlier: readonly string[] = []): string[] {
  if (!existsSync(path.endsWith('.tgz') ? path : `${path}/dist/lib`))
    throw new InvalidArgumentError('Expected an existing .tgz file, or a checkout after `npm run build`.');
  return [...earlier, path];
}

function parsePositiveInteger(text: string): number {
  if (!/^[1-9]\d{0,6}$/.test(text)) throw new InvalidArgumentError('Expected an integer from 1 to 9999999.');
  return Number(text);
}
