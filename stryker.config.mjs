import { availableParallelism } from 'node:os';

export default {
  mutate: ['lib/core/**/*.ts', 'lib/keys/**/*.ts'],
  testRunner: 'jest',
  plugins: ['@stryker-mutator/jest-runner'],
  testRunnerNodeArgs: ['--experimental-vm-modules'],
  jest: {
    configFile: 'jest.config.js',
    config: {
      roots: ['<rootDir>/test/mutation'],
      testMatch: ['<rootDir>/test/mutation/stryker/every-spec.ts'],
      testEnvironment: './test/mutation/stryker/first-failure.environment.cjs',
      testTimeout: 20_000,
      globalSetup: null,
    },
    // The coverage of the initial run selects the tests for a mutant more precisely than the import graph.
    enableFindRelatedTests: false,
  },
  coverageAnalysis: 'perTest',
  // Most mutants make a test wait until it times out, which uses no CPU.
  concurrency: 3 * availableParallelism(),
  // Restart the runners regularly, because Jest leaks some modules on every run.
  maxTestRunnerReuse: 100,
  // Catches infinite loops, with headroom for a busy machine. A mutant that only waits hits the test timeout first.
  timeoutMS: 60_000,
  ignorePatterns: ['.nodes', '.tmp', 'bench', 'coverage', 'docs', 'sample-app', 'tools'],
  tempDirName: 'coverage/stryker/sandbox',
  reporters: ['clear-text', 'progress-append-only', 'html', 'json'],
  clearTextReporter: { allowColor: false, reportTests: false },
  htmlReporter: { fileName: 'coverage/stryker/report.html' },
  jsonReporter: { fileName: 'coverage/stryker/report.json' },
  thresholds: { high: 90, low: 80, break: 80 },
  // The specs are transpiled without type checks, so Stryker does not need to disable them.
  disableTypeChecks: false,
};
