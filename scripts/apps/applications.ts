/**
 * The applications of `npm run apps`, by name. Each is a NestJS starter project with a few changes.
 *
 * @typedef {object} Recipe
 * @property {number | 'latest'} cli major version of @nestjs/cli
 * @property {string[]} [flags] additional options of `nest new`
 * @property {'new' | 'existing'} [quickStart] follows the manual's quick start for this kind of project, and changes
 * nothing else
 * @property {'npm' | 'pnpm'} [manager]
 * @property {Record<string, string>} [versions] package versions that override the starter's
 * @property {string[]} [packages] additional packages to install
 * @property {boolean} [typeorm] whether to add a database and a method with a fenced transaction
 * @property {boolean} [schedule] whether to add a cron job that runs once per tick
 * @property {boolean} [redis] whether to use the Redis backend instead of SQLite
 * @property {boolean} [bundled] whether to bundle with esbuild into one file, which runs without `node_modules`, and
 * to add a method with a parameter that esbuild renames
 * @property {boolean} [nx] whether to build and test with the settings of an Nx workspace, and to add a job with a spec
 * @property {boolean} [shop] whether to copy the sample application instead of the example
 * @property {boolean} [fromGit] whether this package is installed from its git repository
 */

const NEST_PACKAGES = ['common', 'core', 'platform-express', 'testing'].map((part) => `@nestjs/${part}`);
const withNestVersion = (version) => Object.fromEntries(NEST_PACKAGES.map((name) => [name, version]));

/** @type {Record<string, Recipe>} */
export const APPLICATIONS = {
  'quick-start': { cli: 'latest', quickStart: 'new' },
  'quick-start-no-observe': { cli: 'latest', quickStart: 'new', flags: ['--no-observe'] },
  'quick-start-existing': { cli: 'latest', quickStart: 'existing' },
  'nest-12': { cli: 12 },
  'nest-11': { cli: 11 },
  'nest-11-pnpm': { cli: 11, manager: 'pnpm', versions: { typescript: '~5.7.3' } },
  // This starter has Jest 29 and the module resolution `node10`.
  'nest-10': {
    cli: 10,
    typeorm: true,
    schedule: true,
    versions: { typescript: '~5.1.6' },
    packages: ['@nestjs/schedule@4', '@nestjs/typeorm@10', 'typeorm@0.3'],
  },
  'typeorm-0.3': { cli: 11, typeorm: true, packages: ['@nestjs/typeorm@11', 'typeorm@0.3'] },
  'older-starter': { cli: 10, redis: true, versions: { ...withNestVersion('^11.0.0'), 'reflect-metadata': '^0.1.13' } },
  esbuild: { cli: 12, redis: true, bundled: true, packages: ['esbuild'] },
  'esbuild-commonjs': { cli: 11, redis: true, bundled: true, packages: ['esbuild'] },
  nx: {
    cli: 11,
    nx: true,
    schedule: true,
    packages: ['@nestjs/schedule@6', 'tslib', 'webpack@5', 'webpack-cli@8', 'webpack-node-externals@3'],
  },
  'git-url': { cli: 11, fromGit: true },
  shop: { cli: 12, shop: true },
};
