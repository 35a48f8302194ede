import { createHash } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import lockfile from 'proper-lockfile';
import { writeCommonJs } from './commonjs.mjs';
import { compile, findCompiler } from './compiler.mjs';
import { ROOT } from './script.mjs';

const DIST = join(ROOT, 'dist');
const CONFIGURATION = ['tsconfig.json', 'package.json', 'package-lock.json'];

/**
 * Builds the library and the sample application. Returns whether anything had to be compiled.
 *
 * @param {(message: string) => void} print shows the progress
 */
export function build(print = console.error) {
  return buildIfChanged(
    'package',
    ['lib', 'sample-app', 'scripts/support/commonjs.mjs', ...CONFIGURATION],
    async () => {
      const { version } = findCompiler();
      if (version < 7) print('The native program of TypeScript 7 is not installed, so the build takes longer.');
      print(`Building nestjs-locked with TypeScript ${version} …`);
      rmSync(DIST, { recursive: true, force: true });
      await compile(['-p', 'lib/tsconfig.lib.json']);
      // Both read dist/lib: the sample imports the package by its name.
      await Promise.all([compile(['-p', 'sample-app/tsconfig.app.json']), writeCommonJs()]);
    },
  );
}

/** Also builds the fault harness, whose processes run outside Jest. The linter checks its types. */
export async function buildForTests() {
  await build();
  return await buildIfChanged('harness', ['test/faults/harness', 'test/support'], async () => {
    rmSync(join(DIST, 'test'), { recursive: true, force: true });
    await compile(['-p', 'test/faults/harness', '--noCheck']);
  });
}

/** Calls `compile` if the sources have changed since its last success. Only one process builds at a time. */
async function buildIfChanged(name, sources, compile) {
  const retries = { retries: 1200, factor: 1, minTimeout: 250 };
  const release = await lockfile.lock(DIST, { realpath: false, stale: 60_000, retries });
  try {
    const [stamp, hash] = [join(DIST, `.${name}-sources`), hashFiles(sources)];
    if (existsSync(stamp) && readFileSync(stamp, 'utf8') === hash) return false;
    rmSync(stamp, { force: true });
    await compile();
    writeFileSync(stamp, hash);
    return true;
  } finally {
    await release();
  }
}

function hashFiles(paths) {
  const hash = createHash('sha256');
  const add = (path) => {
    const absolute = join(ROOT, path);
    if (!statSync(absolute).isDirectory()) hash.update(`${path}\0`).update(readFileSync(absolute));
    else for (const name of readdirSync(absolute).sort()) add(join(path, name));
  };
  paths.forEach(add);
  return hash.digest('hex');
}
