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
    // Which tests reach a change is known from the first run, better than from the imports.
    enableFindRelatedTests: false,
  },
  coverageAnalysis: 'perTest',
  // Broken code mostly waits in vain, and takes no core for that.
  concurrency: 3 * availableParallelism(),
  // Every run loads modules, and Jest never lets go of all of them.
  maxTestRunnerReuse: 100,
  // For code that runs in circles, not for a machine that is busy; what waits in vain fails its test before.
  timeoutMS: 60_000,
  ignorePatterns: ['.nodes', '.tmp', 'bench', 'coverage', 'docs', 'sample-app', 'tools'],
  tempDirName: 'coverage/stryker/sandbox',
  reporters: ['clear-text', 'progress-append-only', 'html', 'json'],
  clearTextReporter: { allowColor: false, reportTests: false },
  htmlReporter: { fileName: 'coverage/stryker/report.html' },
  jsonReporter: { fileName: 'coverage/stryker/report.json' },
  thresholds: { high: 90, low: 80, break: 80 },
  // The specs are transpiled, not checked.
  disableTypeChecks: false,
};
