import { existsSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { installCheckTools } from './check-tools.ts';
import type { JestResults } from './jest-run.ts';
import { readJson } from './manifest.ts';
import { capture, run } from './run.ts';
import { ROOT, ScriptError } from './script.ts';
import { copyWorkingTree } from './working-tree.ts';

/** A mutant may cause an endless synchronous loop, which Jest's own timeout cannot interrupt. */
const TIMEOUT_MS = 120_000;
/** Version 6, because version 7 reports an unexpected error in test/package/types/locked.types.ts. */
const TSC = join(ROOT, 'node_modules/typescript/bin/tsc');

/** A temporary copy of the working tree, without ignored files, to which mutants are applied. */
export class ScratchCopy {
  readonly #folder = mkdtempSync(join(tmpdir(), 'nestjs-locked-mutants-'));
  readonly #root = join(this.#folder, 'nestjs-locked');

  static async create(): Promise<ScratchCopy> {
    const copy = new ScratchCopy();
    await copyWorkingTree(copy.#root);
    // The type check includes the browser specs, whose types are in tools/checks.
    await installCheckTools();
    for (const modules of ['node_modules', 'tools/checks/node_modules']) {
      symlinkSync(join(ROOT, modules), join(copy.#root, modules));
    }
    return copy;
  }

  /** Applies the patch, runs `work`, and reverts the patch. */
  async withPatch<Result>(patch: string, work: () => Promise<Result>): Promise<Result> {
    await this.#apply(patch);
    try {
      return await work();
    } finally {
      await this.#apply('-R', patch);
    }
  }

  /** Type-checks all patches. The compiler is slow, so each round applies as many patches as fit together. */
  async checkTypes(patches: string[]): Promise<string> {
    let rounds = 0;
    for (let rest = patches; rest.length > 0; rounds++) {
      const applied: string[] = [];
      for (const patch of rest) {
        await this.#apply(patch).then(
          () => applied.push(patch),
          (error: unknown) => {
            // The first patch has to apply. The others may conflict with an earlier one and wait for the next round.
            if (applied.length === 0) throw error;
          },
        );
      }
      await capture(process.execPath, [TSC, '-p', 'tsconfig.json'], { cwd: this.#root }).catch((error: unknown) => {
        throw new ScriptError(`${applied.join('\n')}\ndo not compile together:\n${(error as Error).message}`);
      });
      for (const patch of applied.toReversed()) await this.#apply('-R', patch);
      rest = rest.filter((patch) => !applied.includes(patch));
    }
    return `${patches.length} mutants in ${rounds} rounds`;
  }

  /** Runs Jest and returns its JSON results. */
  async runJest(args: string[]): Promise<JestResults> {
    const results = join(this.#folder, 'results.json');
    rmSync(results, { force: true });
    const outputArgs = ['--ci', '--json', `--outputFile=${results}`, `--cacheDirectory=${join(this.#folder, 'cache')}`];
    // With the flag, an in-band run needs no second process, which the timeout would not kill.
    const jest = ['--experimental-vm-modules', 'node_modules/jest/bin/jest.js', ...outputArgs, ...args];
    const options = { cwd: this.#root, env: { LOCKED_SKIP_BUILD: '1' }, stdio: 'ignore', timeout: TIMEOUT_MS } as const;
    await run(process.execPath, jest, options);
    if (!existsSync(results))
      throw new ScriptError(`Jest was interrupted or ran for more than ${TIMEOUT_MS / 1000} s.`);
    return readJson(results) as JestResults;
  }

  remove(): void {
    rmSync(this.#folder, { recursive: true, force: true });
  }

  async #apply(...args: string[]): Promise<void> {
    // The temporary folder may be inside another git repository.
    await capture('git', ['apply', ...args], { cwd: this.#root, env: { GIT_CEILING_DIRECTORIES: this.#folder } });
  }
}
