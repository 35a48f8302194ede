import { cpSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { capture, npm } from '../support/run.mjs';
import { ROOT, ScriptError } from '../support/script.mjs';
import { answersOf } from './answers.mjs';

const QUIET = ['--no-audit', '--no-fund', '--loglevel=error'];
/** NestJS asks for them only where an application uses them. */
const NOT_BUNDLED = ['@nestjs/microservices', '@nestjs/websockets', 'class-validator', 'class-transformer'];

/** One application of a user: what the starter of NestJS makes, with the example of README.md pasted in. */
export class Application {
  #folder;
  #recipe;

  /** @param {import('./applications.mjs').Recipe} recipe */
  constructor(folder, recipe) {
    this.#folder = folder;
    this.#recipe = recipe;
  }

  async make() {
    const { cli, versions = {} } = this.#recipe;
    mkdirSync(this.#folder, { recursive: true });
    const starter = ['new', 'app', '--directory=.', '--skip-git', '--skip-install', '--package-manager=npm'];
    await this.#npm('exec', '--yes', `--package=@nestjs/cli@${cli}`, '--', 'nest', ...starter);
    this.#edit('package.json', (text) => {
      const manifest = JSON.parse(text);
      for (const [name, version] of Object.entries(versions)) {
        const kind = name in manifest.dependencies ? 'dependencies' : 'devDependencies';
        manifest[kind][name] = version;
      }
      return JSON.stringify(manifest, null, 2);
    });
    // Older starters do not, and a connection to Redis keeps Jest from ending.
    this.#edit('test/app.e2e-spec.ts', (text) =>
      text.includes('app.close()') ? text : text.replace(/\n {2}it\(/, '\n  afterEach(() => app.close());\n$&'),
    );
    // It would want an account.
    this.#edit('src/app.module.ts', (text) => text.replace(/(\s*\/\/.*)*\s*ObserveModule\.forRoot\(\{[^}]*\}\),/, ''));
  }

  /**
   * The modules are imported by that of the starter, whose own tests want it as it is.
   *
   * @param redis URL of a server
   */
  paste(redis) {
    const store = this.#recipe.redis ? redis : 'sqlite:./locks.db';
    const change = (text) => text.replace('sqlite:./locks.db', store);
    this.#pasteFrom('example', 'seats', change);
    this.#importModule("{ SeatsModule } from './seats/seats.module.js'", 'SeatsModule');
    if (!this.#recipe.typeorm) return;
    this.#pasteFrom('with-typeorm', 'stock');
    this.#importModule("{ StockModule } from './stock/stock.module.js'", 'StockModule');
  }

  /** @param source of this package: a tarball, or the URL of a repository */
  async install(source) {
    const { manager = 'npm', packages = [], redis } = this.#recipe;
    const drivers = redis ? ['ioredis'] : ['libsql'];
    const named = packages.map((one) => one.replace(/(?<=.)@.*/, ''));
    const wanted = [source, ...drivers.filter((name) => !named.includes(name)), ...packages];
    if (manager === 'pnpm') await this.#npm('exec', '--yes', '--package=pnpm@10', '--', 'pnpm', 'add', ...wanted);
    else await this.#npm('install', ...wanted, ...QUIET);
  }

  async build() {
    await this.#npm('run', 'build');
    if (!this.#recipe.bundled) return;
    const external = NOT_BUNDLED.map((name) => `--external:${name}`);
    const esbuild = ['dist/main.js', '--bundle', '--platform=node', '--outfile=../bundle/main.js', ...external];
    await this.#npm('exec', '--', 'esbuild', ...esbuild);
  }

  /** Starts it, and calls what is locked over HTTP. */
  async call() {
    const main = this.#recipe.bundled ? '../bundle/main.js' : 'dist/main.js';
    const paths = ['/seats/12A', '/seats/12A'];
    const expected = ['Seat 12A is taken', 'Seat 12A is yours'];
    if (this.#recipe.typeorm) {
      paths.push('/stock/count');
      expected.push('guarded by 1');
    }
    const answers = await answersOf(join(this.#folder, main), paths, this.#folder);
    if (String(answers.sort()) !== String(expected)) throw new ScriptError(`It answered: ${answers.join(', ')}`);
  }

  /** Runs its own tests, those that the starter has made among them. */
  async test() {
    await this.#npm('test');
    await this.#npm('run', 'test:e2e');
  }

  #pasteFrom(source, folder, change = (text) => text) {
    const [from, to] = [join(ROOT, 'scripts/apps', source), join(this.#folder, 'src', folder)];
    cpSync(from, to, { recursive: true });
    for (const file of readdirSync(from)) this.#edit(join('src', folder, file), (text) => this.#fitting(change(text)));
  }

  #importModule(line, name) {
    this.#edit('src/app.module.ts', (text) =>
      this.#fitting(`import ${line};\n${text.replace('imports: [', `imports: [${name}, `)}`),
    );
  }

  /** ES modules are imported with their extension; the Jest of the older starters does not find files by it. */
  #fitting(text) {
    const { type } = JSON.parse(readFileSync(join(this.#folder, 'package.json'), 'utf8'));
    return type === 'module' ? text : text.replace(/from '(\.[^']*)\.js'/g, "from '$1'");
  }

  #edit(file, change) {
    const path = join(this.#folder, file);
    writeFileSync(path, change(readFileSync(path, 'utf8')));
  }

  #npm(...args) {
    return npm(args, this.#folder);
  }
}

/** Makes a repository of the working tree, for those who install this package from one. */
export async function commitTo(folder) {
  const identity = ['-c', 'user.name=apps', '-c', 'user.email=apps@localhost'];
  const git = (...args) => capture('git', [...identity, ...args], { cwd: folder });
  await git('init', '--quiet');
  await git('add', '--all');
  await git('commit', '--quiet', '--message=Working tree');
}
