import { appendFileSync, cpSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type Manifest, readManifest } from '../support/manifest.ts';
import { capture, npm } from '../support/run.ts';
import { ROOT, ScriptError } from '../support/script.ts';
import type { Recipe } from './applications.ts';
import { bundle } from './bundle.ts';
import { fetchResponses } from './requests.ts';
import { createStarter } from './starter.ts';
import { Terminal } from './terminal.ts';

type Edit = (text: string) => string;

const QUIET = ['--no-audit', '--no-fund', '--loglevel=error'];

/** A user's application: a project created by `nest new`, plus the module in `example/`. */
export class Application {
  readonly #folder: string;
  readonly #recipe: Recipe;
  /** The file that starts the built application. */
  #main: string;

  constructor(folder: string, recipe: Recipe) {
    this.#folder = folder;
    this.#recipe = recipe;
    this.#main = join(folder, 'dist/main.js');
  }

  async create(): Promise<void> {
    const { versions = {} } = this.#recipe;
    await createStarter(this.#folder, this.#recipe);
    this.#edit('package.json', (text) => {
      const manifest = JSON.parse(text) as Required<Manifest>;
      for (const [name, version] of Object.entries(versions)) {
        const kind = name in manifest.dependencies ? 'dependencies' : 'devDependencies';
        manifest[kind][name] = version;
      }
      return JSON.stringify(manifest, null, 2);
    });
    // The e2e test of older starters does not close the application, and an open Redis connection keeps Jest running.
    this.#edit('test/app.e2e-spec.ts', (text) =>
      text.includes('app.close()') ? text : text.replace(/\n {2}it\(/, '\n  afterEach(() => app.close());\n$&'),
    );
    this.#edit('src/app.module.ts', removeObserveModule);
  }

  /**
   * Adds the example as separate modules, because the starter's own tests depend on its controller and service.
   *
   * @param redis the URL of a Redis server
   */
  addExample(redis: string): void {
    const backend = this.#recipe.redis ? redis : 'sqlite:./locks.db';
    const change: Edit = (text) => text.replace('sqlite:./locks.db', backend);
    this.#copyModule('example', 'seats', change);
    this.#importModule("{ SeatsModule } from './seats/seats.module.js'", 'SeatsModule');
    if (this.#recipe.bundled) {
      this.#copyModule('with-bundle', 'transfers');
      this.#importModule("{ TransfersModule } from './transfers/transfers.module.js'", 'TransfersModule');
    }
    if (this.#recipe.schedule) {
      this.#copyModule('with-schedule', 'reports');
      this.#importModule("{ ReportsModule } from './reports/reports.module.js'", 'ReportsModule');
    }
    if (this.#recipe.nx) {
      this.#copyModule('with-nx', 'orders');
      this.#importModule("{ OrdersModule } from './orders/orders.module.js'", 'OrdersModule');
    }
    if (!this.#recipe.typeorm) return;
    // The starter of NestJS 10 lacks `esModuleInterop`, so a default import of libsql would be undefined.
    const adaptDriverImport: Edit = (text) =>
      this.#recipe.cli === 10 ? text.replace('import libsql', 'import * as libsql') : text;
    this.#copyModule('with-typeorm', 'stock', adaptDriverImport);
    this.#importModule("{ StockModule } from './stock/stock.module.js'", 'StockModule');
  }

  /** @param source where to install this package from: a tarball, or the URL of a git repository */
  async install(source: string): Promise<void> {
    const { manager = 'npm', packages = [], redis, fromGit } = this.#recipe;
    const drivers = redis ? ['ioredis'] : ['libsql'];
    const names = packages.map((specifier) => specifier.replace(/(?<=.)@.*/, ''));
    const specifiers = [source, ...drivers.filter((name) => !names.includes(name)), ...packages];
    if (fromGit) appendFileSync(join(this.#folder, '.npmrc'), 'allow-git=root\n');
    if (manager === 'pnpm') {
      // pnpm fails on an install script that the project has neither allowed nor denied. This one comes with Jest.
      appendFileSync(join(this.#folder, 'pnpm-workspace.yaml'), "allowBuilds:\n  '@parcel/watcher': false\n");
      await this.#npm('exec', '--yes', '--package=pnpm@12', '--', 'pnpm', 'add', ...specifiers);
    } else {
      await this.#npm('install', ...specifiers, ...QUIET);
    }
  }

  async build(): Promise<void> {
    await this.#npm('run', 'build');
    if (this.#recipe.bundled) this.#main = await bundle(this.#folder, this.#isModule());
  }

  /** Starts the application twice, and calls its locked methods over HTTP. */
  async checkResponses(): Promise<void> {
    const paths = ['/seats/12A', '/seats/12A'];
    const expected = ['Seat 12A is taken', 'Seat 12A is yours'];
    if (this.#recipe.typeorm) {
      paths.push('/stock/count');
      expected.push('fences: 1');
    }
    if (this.#recipe.bundled) {
      paths.push('/transfers/alice/bob');
      expected.push('account:alice to account:bob');
    }
    if (this.#recipe.schedule) {
      paths.push('/reports/next');
      expected.push('the job ran');
    }
    const responses = await fetchResponses(this.#main, paths, this.#folder);
    if (String(responses.sort()) !== String(expected))
      throw new ScriptError(`Unexpected responses: ${responses.join(', ')}`);
  }

  /** Runs the application's tests, including those of the starter. */
  async test(): Promise<void> {
    await new Terminal(this.#folder).run('npm test\nnpm run test:e2e');
  }

  #copyModule(source: string, folder: string, change: Edit = (text) => text): void {
    const [from, to] = [join(ROOT, 'scripts/apps', source), join(this.#folder, 'src', folder)];
    cpSync(from, to, { recursive: true });
    for (const file of readdirSync(from))
      this.#edit(join('src', folder, file), (text) => this.#adaptImports(change(text)));
  }

  #importModule(line: string, name: string): void {
    this.#edit('src/app.module.ts', (text) =>
      this.#adaptImports(`import ${line};\n${text.replace('imports: [', `imports: [${name}, `)}`),
    );
  }

  /** Removes `.js` from relative imports in CommonJS projects, where the Jest of older starters cannot resolve it. */
  #adaptImports(text: string): string {
    return this.#isModule() ? text : text.replace(/from '(\.[^']*)\.js'/g, "from '$1'");
  }

  #isModule(): boolean {
    return readManifest(this.#folder).type === 'module';
  }

  #edit(file: string, change: Edit): void {
    const path = join(this.#folder, file);
    writeFileSync(path, change(readFileSync(path, 'utf8')));
  }

  #npm(...args: string[]): Promise<string> {
    return npm(args, this.#folder);
  }
}

/** The starter's ObserveModule would post telemetry to its vendor. */
function removeObserveModule(source: string): string {
  const changed = source.replace(/(\s*\/\/.*)*\s*ObserveModule\.forRoot\(\{[^}]*\}\),/, '');
  if (changed.includes('ObserveModule.forRoot')) throw new ScriptError(`Cannot remove ObserveModule from:\n${source}`);
  return changed;
}

/** Turns a folder into a git repository with one commit, so that npm can install it from a git URL. */
export async function createRepository(folder: string): Promise<void> {
  const identity = ['-c', 'user.name=apps', '-c', 'user.email=apps@localhost'];
  const git = (...args: string[]) => capture('git', [...identity, ...args], { cwd: folder });
  await git('init', '--quiet');
  await git('add', '--all');
  await git('commit', '--quiet', '--message=Working tree');
}
