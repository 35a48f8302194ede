// Jest maps `nestjs-locked` to the sources. A spec therefore reaches `dist` only by its path, or through something that
// resolves modules itself: a process, a thread or a compiler. This module looks for those in the text of a spec and of
// everything that it imports. In doubt, the spec needs the build.
import { existsSync, readFileSync } from 'node:fs';
import { dirname, relative, resolve, sep } from 'node:path';
import { ROOT } from '../../../scripts/support/script.mjs';

const COMMENT_OR_TYPE_IMPORT = /^ *(\/\/|\/\*\*|\* |import type ).*/gm;
const NAMES_BUILD_OR_NODE = /\bdist\b|\bexecPath\b|['"`](node|npm|npx)['"` ]/;
const LEAVES_JEST = /(from |\()['"](node:)?(child_process|worker_threads|cluster|execa|typescript)['"]/;
const COMPUTED_IMPORT = /\bimport\((?!\s*['"][^'"]+['"]\s*\))/;
const RELATIVE_IMPORT = /\b(?:from|import|require)[\s(]*['"](\.\.?\/[^'"]+)['"]/g;
/** These start only servers and a timer thread, which do not load the library. */
const STARTS_OTHER_PROGRAMS = /^test\/support\/(servers\/|brokers\/|timing\/stall-monitor\.js)/;

/** Returns whether any of the spec files may use `dist`. */
export function needsBuild(specs) {
  const files = new Set(specs.map((spec) => resolve(spec)));
  for (const file of files) {
    const name = relative(ROOT, file).replaceAll(sep, '/');
    if (name.startsWith('lib/')) continue;
    const source = [file, file.replace(/\.js$/, '.ts')].find((path) => /\.\w+$/.test(path) && existsSync(path));
    if (!source) return true;
    const text = readFileSync(source, 'utf8').replaceAll(COMMENT_OR_TYPE_IMPORT, '');
    if (NAMES_BUILD_OR_NODE.test(text) || COMPUTED_IMPORT.test(text)) return true;
    if (LEAVES_JEST.test(text) && !STARTS_OTHER_PROGRAMS.test(name)) return true;
    for (const [, path] of text.matchAll(RELATIVE_IMPORT)) files.add(resolve(dirname(file), path));
  }
  return false;
}
