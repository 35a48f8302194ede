import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from '../../../scripts/support/script.ts';

export const MANIFEST = join(ROOT, 'package.json');

const { name: packageName, exports } = JSON.parse(readFileSync(MANIFEST, 'utf8'));

/** The entry points of the package, in the order of `exports`. The first one is the package itself. */
export const ENTRY_POINTS = Object.entries(exports)
  .filter(([, target]) => typeof target !== 'string')
  .map(([subpath, target]) => ({
    specifier: packageName + subpath.slice(1),
    report: subpath.slice(2) || 'index',
    page: `${subpath.slice(2) || packageName}.md`,
    types: join(ROOT, target.default.types),
  }));

/** The options for reading the built declaration files. */
export const COMPILER_OPTIONS = {
  module: 'nodenext',
  target: 'es2022',
  strict: true,
  skipLibCheck: true,
  types: ['node'],
};
