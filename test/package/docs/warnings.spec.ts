import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { compileFunction, runInThisContext } from 'node:vm';
import ts from 'typescript';
import { warn } from '../../../lib/core/warnings/warn.js';
import { logWarning } from '../../../lib/nest/service/log-warning.js';
import { WARNINGS } from '../../../lib/core/warnings/warning-catalogue.js';
import { allowWarnings } from '../../support/allow-warnings.js';
import { readPages } from './snippet.js';

const page = readFileSync('docs/reference/warnings.md', 'utf8');
const capture = (pattern: RegExp): string[] => [...page.matchAll(pattern)].map(([, name = '']) => name);

// The compiler ensures that `warn()` is only called with one of these.
const ids = Object.keys(WARNINGS);
const codes = [...new Set(ids.map((id) => `NESTJS_LOCKED_${id.replace(/-.*/, '').toUpperCase()}`))].sort();

describe('docs/reference/warnings.md', () => {
  it('has the tables that the catalogue generates', () => {
    const result = spawnSync(process.execPath, ['scripts/warnings.ts', '--check'], { encoding: 'utf8' });
    expect(result).toMatchObject({ status: 0, stderr: '' });
    expect(capture(/^\| `([a-z-]+)`/gm)).toEqual(ids);
  });

  it('has one section for each warning code of the library, and mentions no other code', () => {
    expect(capture(/^### (.+)$/gm).sort()).toEqual(codes);
    expect([...new Set(capture(/(NESTJS_LOCKED_\w+)/g))].sort()).toEqual(codes);
  });

  it('lists no warning that the library never emits', () => {
    const sources = readdirSync('lib', { recursive: true, encoding: 'utf8' })
      .filter((file) => file.endsWith('.ts') && !file.endsWith('warning-catalogue.ts'))
      .map((file) => readFileSync(`lib/${file}`, 'utf8'));
    expect(ids.filter((id) => !sources.some((source) => source.includes(`'${id}'`)))).toEqual([]);
  });
});

it("the manual's Jest hook finds the unsafe warnings, including those of the logger", async () => {
  allowWarnings(/An example/);
  const snippet = (await readPages()).get('docs/guides/testing.md')?.find(({ code }) => code.includes('.unsafe'));
  const source = ts.transpile(snippet!.code.replace(/^import .*/, ''), { target: ts.ScriptTarget.ES2022 });
  let hook!: () => Promise<void>;
  const load = compileFunction(source, ['runInThisContext', 'expect', 'afterAll']);
  Reflect.apply(load, undefined, [runInThisContext, expect, (added: typeof hook) => (hook = added)]);
  warn('sql-no-notifications', 'An example.');
  warn('redis-eviction', 'An example.');
  logWarning('An example.', 'module-unlocked-override');
  await expect(hook()).rejects.toMatchObject({
    matcherResult: { actual: ['redis-eviction: An example.', 'module-unlocked-override: An example.'] },
  });
});
