import { readFile } from 'node:fs/promises';

const source = await readFile('lib/core/util/warn.ts', 'utf8');
const page = await readFile('docs/reference/warnings.md', 'utf8');

const capture = (text: string, pattern: RegExp): string[] => [...text.matchAll(pattern)].map(([, name = '']) => name);

// The compiler ensures that `warn()` is only called with a member of the type `Topic`.
const topics = capture(/type Topic =[^;]+;/.exec(source)?.[0] ?? '', /'(\w+)'/g);
const codes = topics.map((topic) => `NESTJS_LOCKED_${topic}`).sort();

describe('docs/reference/warnings.md', () => {
  it('has one section for each warning code of the library, and for no other code', () => {
    expect(codes).toContain('NESTJS_LOCKED_REDIS');
    expect(capture(page, /^### (.+)$/gm).sort()).toEqual(codes);
  });

  it('mentions no code that the library does not have', () => {
    expect([...new Set(capture(page, /(NESTJS_LOCKED_\w+)/g))].sort()).toEqual(codes);
  });
});
