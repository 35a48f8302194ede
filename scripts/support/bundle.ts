// Joins the compiler's output into a few files, because Node needs more time to find and load a file than to run it.
import { cpSync, readFileSync } from 'node:fs';
import { dirname, isAbsolute, join, posix, relative } from 'node:path';
import { build, type Plugin } from 'rolldown';
import { readJson } from './manifest.ts';
import { ROOT } from './script.ts';

/** The fields of package.json that name the entry points. */
interface EntryPoints {
  readonly bin: Record<string, string>;
  readonly exports: Record<string, string | { default: { default: string } }>;
}

const RELATIVE_IMPORT = /(?<=(?:from |import[ (])['"])\.[^'"]+(?=\.js['"])/g;

/** Removes an unused helper of Rolldown. It reads `import.meta.url`, which throws in an application's CommonJS bundle. */
const REMOVE_REQUIRE: Plugin = {
  name: 'remove-require',
  renderChunk: (code) => code.replace(/^var __require = .*\n/m, ''),
};

/** Writes the entry points to their paths in `target`, the code that they share to `chunks/`, and their declarations. */
export async function writeBundle(source: string, target: string): Promise<void> {
  const { subpaths, commands } = listEntryPoints();
  const input = Object.fromEntries([...subpaths, ...commands].map((name) => [name, join(source, `${name}.js`)]));
  await build({
    cwd: source,
    input,
    external: (specifier) => !specifier.startsWith('.') && !isAbsolute(specifier),
    plugins: [keepImportsOf(input), REMOVE_REQUIRE],
    platform: 'node',
    tsconfig: false,
    // Tree shaking also rewrites expressions, whereas most specs test the sources.
    treeshake: false,
    optimization: { inlineConst: false },
    preserveEntrySignatures: 'strict',
    output: {
      dir: target,
      chunkFileNames: 'chunks/[name].chunk.js',
      keepNames: true,
      minify: false,
      minifyInternalExports: false,
      // The declarations have the TSDoc.
      comments: { jsdoc: false },
      // call-site.ts and package-copies.ts rely on the name of this chunk.
      codeSplitting: { groups: [{ name: 'core', test: (file) => isInCore(relative(source, file)) }] },
    },
  });
  copyDeclarations(subpaths, source, target);
}

/** Returns the paths without `dist/lib/` and the extension, such as `core/index`. */
function listEntryPoints(): { subpaths: string[]; commands: string[] } {
  const { bin, exports } = readJson(join(ROOT, 'package.json')) as EntryPoints;
  const toName = (file: string) => file.replace(/^(\.\/)?dist\/lib\/|\.js$/g, '');
  const modules = Object.values(exports).filter((conditions) => typeof conditions !== 'string');
  return {
    subpaths: modules.map((conditions) => toName(conditions.default.default)),
    commands: Object.values(bin).map(toName),
  };
}

const isInCore = (path: string) => /^core[\\/](?!index\.js)/.test(path);

/**
 * A plugin that leaves the imports of entry points in the output. Otherwise, a test's mock of `nestjs-locked/core` would
 * not reach the exports that `nestjs-locked` takes from it. An entry point cannot also be external, so such an import
 * has a placeholder until its chunk is written.
 *
 * @param entryPoints the file of each name
 */
function keepImportsOf(entryPoints: Record<string, string>): Plugin {
  return {
    name: 'keep-imports',
    resolveId(specifier, importer) {
      if (importer === undefined) return undefined;
      const file = join(dirname(importer), specifier);
      const name = Object.keys(entryPoints).find((each) => entryPoints[each] === file);
      return name && { id: `entry-point:${name}`, external: true };
    },
    renderChunk(code, { fileName }) {
      return code.replaceAll(/"entry-point:([^"]+)"/g, (_, name: string) => {
        const path = posix.relative(posix.dirname(fileName), `${name}.js`);
        return JSON.stringify(path.startsWith('../') ? path : `./${path}`);
      });
    },
  };
}

/** Copies the declaration files that the entry points refer to, directly or not. */
function copyDeclarations(subpaths: string[], source: string, target: string): void {
  const files = new Set(subpaths.map((name) => join(source, `${name}.d.ts`)));
  for (const file of files) {
    cpSync(file, join(target, relative(source, file)));
    for (const [path] of readFileSync(file, 'utf8').matchAll(RELATIVE_IMPORT)) {
      files.add(join(dirname(file), `${path}.d.ts`));
    }
  }
}
