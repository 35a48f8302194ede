import { readdir, readFile } from 'node:fs/promises';
import ts from 'typescript';

/** A TypeScript block of README.md, of the site's landing page or of a page under docs/. */
export interface Snippet {
  /** For example `README.md` or `docs/reference/errors.md`. */
  readonly page: string;
  /** The line of the page on which the code starts. */
  readonly line: number;
  readonly code: string;
  /** The file name from a first line such as `// src/app.module.ts`, which marks the snippet as a complete file. */
  readonly file: string | undefined;
  /** `members` is for class members that are shown without their class. */
  readonly kind: 'file' | 'statements' | 'members';
}

/** Its tests need a server, so database-tests.tools.spec.ts runs them. */
export const DATABASE_TESTS_PAGE = 'docs/recipes/database-tests.md';

const FENCES = /^```ts\n(?<code>.*?)^```$/gms;
const FILE_NAME = /^\/\/ (?<file>[\w./-]+\.ts)\n/;

export async function readPages(): Promise<Map<string, Snippet[]>> {
  const docs = (await readdir('docs', { recursive: true }))
    .filter((name) => name.endsWith('.md'))
    .map((name) => `docs/${name}`);
  const pages = ['README.md', 'tools/docs/home.md', ...docs.sort()].map(
    async (page) => [page, extractSnippets(page, await readText(page))] as const,
  );
  return new Map(await Promise.all(pages));
}

const readText = (file: string): Promise<string> => readFile(file, 'utf8');

function extractSnippets(page: string, markdown: string): Snippet[] {
  return [...markdown.matchAll(FENCES)].map(({ index, groups }) => {
    const code = groups?.['code'] ?? '';
    const file = FILE_NAME.exec(code)?.groups?.['file'];
    const line = markdown.slice(0, index).split('\n').length + 1;
    return { page, line, code, file, kind: file ? 'file' : parsesAsModule(code) ? 'statements' : 'members' };
  });
}

/** Whether the code parses as a module. A method without its class does not. */
function parsesAsModule(code: string): boolean {
  const compilerOptions = {
    experimentalDecorators: true,
    module: ts.ModuleKind.ESNext,
    target: ts.ScriptTarget.ES2022,
  };
  return ts.transpileModule(code, { reportDiagnostics: true, compilerOptions }).diagnostics?.length === 0;
}
