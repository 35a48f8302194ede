import { readdir, readFile } from 'node:fs/promises';
import ts from 'typescript';

/** A TypeScript block of README.md or of a page under docs/. */
export interface Snippet {
  /** `README.md`, `docs/reference/errors.md`. */
  readonly page: string;
  /** Number of its first line in the page. */
  readonly line: number;
  readonly code: string;
  /** What its first line calls it, as `// src/app.module.ts` does: then it is a whole file. */
  readonly file: string | undefined;
  /** `members`: a part of a class. */
  readonly kind: 'file' | 'statements' | 'members';
}

const FENCES = /^```ts\n(?<code>.*?)^```$/gms;
const FILE_NAME = /^\/\/ (?<file>[\w./-]+\.ts)\n/;

export async function readPages(): Promise<Map<string, Snippet[]>> {
  const docs = (await readdir('docs', { recursive: true }))
    .filter((name) => name.endsWith('.md'))
    .map((name) => `docs/${name}`);
  const pages = ['README.md', ...docs.sort()].map(async (page) => [page, snippetsOf(page, await text(page))] as const);
  return new Map(await Promise.all(pages));
}

const text = (file: string): Promise<string> => readFile(file, 'utf8');

function snippetsOf(page: string, markdown: string): Snippet[] {
  return [...markdown.matchAll(FENCES)].map(({ index, groups }) => {
    const code = groups?.['code'] ?? '';
    const file = FILE_NAME.exec(code)?.groups?.['file'];
    const line = markdown.slice(0, index).split('\n').length + 1;
    return { page, line, code, file, kind: file ? 'file' : isWhole(code) ? 'statements' : 'members' };
  });
}

/** A method alone is no program. */
function isWhole(code: string): boolean {
  const compilerOptions = {
    experimentalDecorators: true,
    module: ts.ModuleKind.ESNext,
    target: ts.ScriptTarget.ES2022,
  };
  return ts.transpileModule(code, { reportDiagnostics: true, compilerOptions }).diagnostics?.length === 0;
}
