import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Project } from '../../support/package/project.js';
import { type Export, listExports } from './exports.js';

/** The generated reference lists every export, so it does not count as the manual. */
const REFERENCE_FOLDER = 'api/';
const CODE = /^ *```.*?^ *```$|(`+)[^\n]+?\1/gms;
const COMMENTS = /(^|\s)\/\/ .*/g;

/** Lists the exports of the package in `project` whose names occur as code in that package's README or manual. */
export function listDocumentedExports(project: Project): Export[] {
  const docs = join(project.packageFolder, 'docs');
  const pages = readdirSync(docs, { recursive: true, encoding: 'utf8' })
    .filter((page) => page.endsWith('.md') && !page.startsWith(REFERENCE_FOLDER))
    .map((page) => join(docs, page));

  const code = [join(project.packageFolder, 'README.md'), ...pages]
    .flatMap((page) => readFileSync(page, 'utf8').match(CODE) ?? [])
    .join('\n');
  const words = new Set(code.replace(COMMENTS, '').match(/\w+/g));
  return listExports(project).filter(({ name }) => words.has(name));
}
