/** An application of `npm run apps`: a NestJS starter project with a few changes. */
export interface Recipe {
  /** The major version of @nestjs/cli. */
  readonly cli: number | 'latest';
  /** Additional options of `nest new`. */
  readonly flags?: string[];
  /** Follows the manual's quick start for this kind of project, and changes nothing else. */
  readonly quickStart?: 'new' | 'existing';
  readonly manager?: 'npm' | 'pnpm';
  /** Package versions that override the starter's. */
  readonly versions?: Record<string, string>;
  /** Additional packages to install. */
  readonly packages?: string[];
  /** Adds a database and a method with a fenced transaction. */
  readonly typeorm?: boolean;
  /** Adds a cron job that runs once per tick. */
  readonly schedule?: boolean;
  /** Uses the Redis backend instead of SQLite. */
  readonly redis?: boolean;
  /**
   * Bundles with esbuild into one file, which runs without `node_modules`, and adds a method with a parameter that
   * esbuild renames.
   */
  readonly bundled?: boolean;
  /** Builds and tests with the settings of an Nx workspace, and adds a job with a spec. */
  readonly nx?: boolean;
  /** Copies the sample application instead of the example. */
  readonly shop?: boolean;
  /** Installs this package from its git repository. */
  readonly fromGit?: boolean;
}

const NEST_PACKAGES = ['common', 'core', 'platform-express', 'testing'].map((part) => `@nestjs/${part}`);
const withNestVersion = (version: string) => Object.fromEntries(NEST_PACKAGES.map((name) => [name, version]));

export const APPLICATIONS: Record<string, Recipe> = {
  'quick-start': { cli: 'latest', quickStart: 'new' },
  'quick-start-no-observe': { cli: 'latest', quickStart: 'new', flags: ['--no-observe'] },
  'quick-start-existing': { cli: 'latest', quickStart: 'existing' },
  'nest-12': { cli: 12 },
  // This starter runs Jest with `--experimental-vm-modules`.
  'nest-12-commonjs': { cli: 12, flags: ['--type=cjs'] },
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
