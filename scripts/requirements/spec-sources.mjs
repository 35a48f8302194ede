import { existsSync, readFileSync } from 'node:fs';
import { dirname, relative, resolve, sep } from 'node:path';
import { ROOT } from '../support/script.mjs';

const COMMENT_OR_TYPE_IMPORT = /^ *(\/\/|\/\*\*|\* |import type ).*/gm;
const RELATIVE_IMPORT = /\b(?:from|import|require)[\s(]*['"](\.\.?\/[^'"]+)['"]/g;

function readSource(file) {
  const path = [file, file.replace(/\.js$/, '.ts')].find((each) => /\.\w+$/.test(each) && existsSync(each));
  const text = path && readFileSync(path, 'utf8').replaceAll(COMMENT_OR_TYPE_IMPORT, '');
  const imports = [...(text ?? '').matchAll(RELATIVE_IMPORT)].map(([, target]) => resolve(dirname(file), target));
  return { name: relative(ROOT, path ?? file).replaceAll(sep, '/'), text, imports };
}

/**
 * Returns the specs and all files outside `lib` that they import, directly or not. `name` is relative to the repository.
 * `text` has no comments, and is undefined if the file was not found.
 *
 * @param cache lets several calls read each file only once
 */
export function readSpecSources(specs, cache = new Map()) {
  const library = resolve(ROOT, 'lib') + sep;
  const files = new Set(specs.map((spec) => resolve(spec)));
  for (const file of files) {
    if (!cache.has(file)) cache.set(file, readSource(file));
    for (const target of cache.get(file).imports) if (!target.startsWith(library)) files.add(target);
  }
  return [...files].map((file) => cache.get(file));
}
