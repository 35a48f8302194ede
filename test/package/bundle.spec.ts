import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { runNode } from '../support/processes/run-node.js';

const PROGRAMS = 'test/package/bundle';

async function run(program: string, ...args: string[]): Promise<string> {
  const { code, output } = await runNode([join(PROGRAMS, program), ...args]);
  expect({ code, output }).toEqual({ code: 0, output: expect.any(String) });
  return output.trim();
}

describe('the bundled package', () => {
  it.each(['lib', 'commonjs'])("names the application's call site in a warning of dist/%s", async (form) => {
    const output = await run('call-site.child.mjs', form);
    expect(output).toMatch(/payOrder \(\S*call-site\.child\.mjs:\d+\)/);
  });

  describe.each(['esm', 'cjs'])("in an application's own %s bundle", (format) => {
    it.each(['lib', 'commonjs'])(
      'dist/%s takes a lock, and its errors are HttpExceptions',
      async (form) => {
        expect(await run('bundle-application.child.mjs', form, format)).toBe('order:1 true');
      },
      60_000,
    );
  });

  it('adds at most 30 modules to a NestJS application', async () => {
    const added = (await run('added-modules.child.mjs')).split('\n');
    expect(added).toContain(pathToFileURL('dist/lib/index.js').href);
    expect(added.slice(30)).toEqual([]);
  });

  it.each(['lib', 'commonjs'])("has the compiler's exports, with their names, in dist/%s", async (form) => {
    const expected = await run('list-exports.child.mjs', 'compiled');
    expect(expected).toContain('index.js LockService function LockService');
    expect(await run('list-exports.child.mjs', form)).toBe(expected);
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
