import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { capture, npm } from '../support/run.ts';
import { ROOT, ScriptError } from '../support/script.ts';
import { Application } from './application.ts';
import type { Recipe } from './applications.ts';

/**
 * Imitates an application of an Nx workspace. It runs the real webpack, ts-loader and ts-jest with Nx's settings, but
 * not Nx itself. Production is compiled for ES2021, and the tests inherit ES2015 from the base configuration.
 */
export class NxApplication extends Application {
  readonly #folder: string;

  constructor(folder: string, recipe: Recipe) {
    super(folder, recipe);
    this.#folder = folder;
  }

  override async create(): Promise<void> {
    await super.create();
    cpSync(join(ROOT, 'scripts/apps/nx-workspace'), this.#folder, { recursive: true });
    const scripts = ['scripts.build=webpack', 'scripts.test=jest --roots=src', 'scripts.test:e2e=jest --roots=test'];
    await npm(['pkg', 'set', ...scripts], this.#folder);
    await npm(['pkg', 'delete', 'jest'], this.#folder);
  }

  override async build(): Promise<void> {
    await super.build();
    await this.#checkHiddenParameter();
  }

  /** Checks that the error names the low `target` in webpack's output too, and that a higher one is the cure. */
  async #checkHiddenParameter(): Promise<void> {
    const { stderr } = await execa(process.execPath, [await this.#bundleRefunds('base')], { reject: false });
    if (!/LockKeyError: .*has <id>, .*`target`/.test(stderr))
      throw new ScriptError(`Expected an error that names the compiler's target, but got:\n${stderr}`);
    await capture(process.execPath, [await this.#bundleRefunds('app')]);
  }

  async #bundleRefunds(configuration: 'base' | 'app'): Promise<string> {
    const entry = ['--entry-reset', '--entry=./src/orders/refunds.service.ts', '--output-filename=refunds.js'];
    await npm(['run', 'build', '--', ...entry, `--env=tsconfig=tsconfig.${configuration}.json`], this.#folder);
    return join(this.#folder, 'dist/refunds.js');
  }
}
