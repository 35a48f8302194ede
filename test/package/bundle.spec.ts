import { cp, mkdtemp, readdir, readFile, rm, symlink } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { runNode } from '../support/processes/run-node.js';
import { IS_FULL_RUN } from '../support/rounds.js';

const PROGRAMS = 'test/package/bundle';
const HIDE_PACKAGES = pathToFileURL(resolve('test/support/processes/hide-packages.mjs')).href;
const BUILD_INPUTS = ['lib', 'sample-app', 'scripts', 'package.json', 'package-lock.json', 'tsconfig.json', PROGRAMS];

async function run(folder: string, program: string, ...args: string[]): Promise<string> {
  const { code, output } = await runNode([join(PROGRAMS, program), ...args], { cwd: folder });
  expect({ code, output }).toEqual({ code: 0, output: expect.any(String) });
  return output.trim();
}

/** @param getFolder returns a checkout that has been built */
function describeBuiltPackage(getFolder: () => string): void {
  it.each(['lib', 'commonjs'])("names the application's call site in a warning of dist/%s", async (form) => {
    const output = await run(getFolder(), 'call-site.child.mjs', form);
    expect(output).toMatch(/payOrder \(\S*call-site\.child\.mjs:\d+\)/);
  });

  describe.each(['esm', 'cjs'])("in an application's own %s bundle", (format) => {
    it.each(['lib', 'commonjs'])(
      'dist/%s takes a lock, and its errors are HttpExceptions',
      async (form) => {
        expect(await run(getFolder(), 'bundle-application.child.mjs', form, format)).toBe('order:1 true');
      },
      60_000,
    );
  });
}

describe('the bundled package', () => {
  describeBuiltPackage(() => '.');

  it('adds at most 30 modules to a NestJS application', async () => {
    const added = (await run('.', 'added-modules.child.mjs')).split('\n');
    expect(added).toContain(pathToFileURL('dist/lib/index.js').href);
    expect(added.slice(30)).toEqual([]);
  });

  it.each(['lib', 'commonjs'])("has the compiler's exports, with their names, in dist/%s", async (form) => {
    const expected = await run('.', 'list-exports.child.mjs', 'compiled');
    expect(expected).toContain('index.js LockService function LockService');
    expect(await run('.', 'list-exports.child.mjs', form)).toBe(expected);
  });

  it("has no helper of Rolldown that reads `import.meta`, which an application's CommonJS bundle lacks", async () => {
    expect(await readFile('dist/lib/chunks/rolldown-runtime.chunk.js', 'utf8')).not.toContain('import.meta');
  });

  it('is never loaded by a test program that also loads the unbundled files', async () => {
    const programs = (await readdir('test', { recursive: true })).filter((file) => /\.[cm]js$/.test(file));
    const texts = await Promise.all(programs.map((file) => readFile(join('test', file), 'utf8')));
    const unbundled = texts.filter((text) => /from '.*\/dist\/compiled\//.test(text));
    expect(unbundled).not.toEqual([]);
    // The package's name is also the context of its logger.
    const loadsBundle = /(?<!Logger\()'nestjs-locked['/]|open-backend|\/dist\/lib\//;
    expect(unbundled.filter((text) => loadsBundle.test(text))).toEqual([]);
  });
});

if (IS_FULL_RUN) {
  describe("a build without Rolldown's native binary", () => {
    let folder: string;
    let result: Awaited<ReturnType<typeof runNode>>;

    async function build(requiresBundle: boolean): ReturnType<typeof runNode> {
      const bindings = (await readdir('node_modules/@rolldown')).filter((name) => name.startsWith('binding-'));
      const HIDDEN = bindings.map((name) => `@rolldown/${name}`).join(' ');
      const env = { ...process.env, HIDDEN, LOCKED_REQUIRE_BUNDLE: requiresBundle ? '1' : '' };
      return await runNode(['--import', HIDE_PACKAGES, 'scripts/build.ts'], { cwd: folder, env });
    }

    beforeAll(async () => {
      folder = await mkdtemp(join(tmpdir(), 'nestjs-locked-unbundled-'));
      for (const path of BUILD_INPUTS) await cp(path, join(folder, path), { recursive: true });
      await symlink(resolve('node_modules'), join(folder, 'node_modules'));
      result = await build(false);
    }, 180_000);

    afterAll(() => rm(folder, { recursive: true, force: true }));

    it('says that the package is not bundled', async () => {
      expect(result).toEqual({ code: 0, output: expect.stringContaining('nestjs-locked is not bundled') });
      expect(await readdir(join(folder, 'dist/lib'))).not.toContain('chunks');
    });

    it('fails if LOCKED_REQUIRE_BUNDLE is set, even if it is up to date', async () => {
      expect(await build(true)).toEqual({ code: 1, output: expect.stringContaining('npm ci --include=optional') });
    });

    describeBuiltPackage(() => folder);
  });
}
