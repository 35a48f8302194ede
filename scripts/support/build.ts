import { createHash } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import lockfile from 'proper-lockfile';
import { writeBundle } from './bundle.ts';
import { writeCommonJs } from './commonjs.ts';
import { compile } from './compiler.ts';
import { ROOT } from './script.ts';

const DIST = join(ROOT, 'dist');
/** The `outDir` of lib/tsconfig.lib.json. It is not part of the package. */
const COMPILED = join(DIST, 'compiled');
const LIBRARY = join(DIST, 'lib');
const HARNESS = join(DIST, 'harness');
const PACKAGE_SOURCES = [
  ...['lib', 'sample-app', 'scripts/support/bundle.ts', 'scripts/support/commonjs.ts'],
  ...['tsconfig.json', 'package.json', 'package-lock.json'],
];

/**
 * Builds the library and the sample application. Returns whether anything had to be compiled.
 *
 * @param print shows the progress
 */
export async function build(print: (message: string) => void = console.error): Promise<boolean> {
  return await buildIfChanged('package', PACKAGE_SOURCES, async () => {
    print('Building nestjs-locked …');
    rmSync(DIST, { recursive: true, force: true });
    await compile(['-p', 'lib/tsconfig.lib.json']);
    await writeBundle(COMPILED, LIBRARY);
    // Both read dist/lib: the sample imports the package by its name.
    await Promise.all([compile(['-p', 'sample-app/tsconfig.app.json']), writeCommonJs()]);
  });
}

/** Also builds the fault harness, whose processes run outside Jest. The linter checks its types. */
export async function buildForTests(): Promise<boolean> {
  await build();
  return await buildIfChanged('harness', ['test/faults/harness', 'test/support'], async () => {
    rmSync(HARNESS, { recursive: true, force: true });
    await compile(['-p', 'test/faults/harness', '--noCheck']);
    // The harness reads a few constants and formats from files of lib/, but must lock with the built package.
    rmSync(join(HARNESS, 'lib/core'), { recursive: true, force: true });
  });
}

/** Calls `compile` if the sources have changed since its last success. Only one process builds at a time. */
async function buildIfChanged(name: string, sources: string[], compile: () => Promise<void>): Promise<boolean> {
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

function hashFiles(paths: string[]): string {
  const hash = createHash('sha256');
  const add = (path: string): void => {
    const absolute = join(ROOT, path);
    if (!statSync(absolute).isDirectory()) hash.update(`${path}\0`).update(readFileSync(absolute));
    else for (const name of readdirSync(absolute).sort()) add(join(path, name));
  };
  paths.forEach(add);
  return hash.digest('hex');
}
