import { createHash } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from '../../../scripts/support/script.ts';
import { ENTRY_POINTS } from './entry-points.mjs';

const TOOLS = ['typedoc', 'typedoc-plugin-missing-exports', 'typescript', 'oxfmt'];

/** Returns a checksum of the reference pages in `folder`, and of everything that they are generated from. */
export function computeChecksum(declarations, folder) {
  const inputs = [
    declarations,
    ENTRY_POINTS.map(({ specifier }) => specifier),
    TOOLS.map(
      (tool) => JSON.parse(readFileSync(join(ROOT, 'tools/checks/node_modules', tool, 'package.json'), 'utf8')).version,
    ),
    readFolder(join(ROOT, 'tools/checks/public-api')),
    readFolder(folder),
  ];
  return `${createHash('sha256').update(JSON.stringify(inputs)).digest('hex')}\n`;
}

function readFolder(folder) {
  return readdirSync(folder)
    .sort()
    .map((name) => [name, readFileSync(join(folder, name), 'utf8')]);
}
