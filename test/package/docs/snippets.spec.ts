import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { jest } from '@jest/globals';
import { Assembler, OUTPUT_DIR } from './program.js';
import { canRun, hasTests, run } from './run.js';
import { DATABASE_TESTS_PAGE, readPages } from './snippet.js';
import { STARTER_FILES } from './starter-files.js';
import { typeCheck } from './type-check.js';
import { allowWarnings } from '../../support/allow-warnings.js';

allowWarnings(/^NESTJS_LOCKED_METRICS .* no meter provider/);

const pages = await readPages();
const assembler = new Assembler(pages.keys());
const programs = [...pages.values()].flat().map((snippet) => assembler.assemble(snippet));
await rm(OUTPUT_DIR, { recursive: true, force: true });
for (const { path, source } of programs) {
  await mkdir(dirname(path), { recursive: true });
  await writeFile(path, source, { flag: 'wx' });
}
for (const [name, source] of Object.entries(STARTER_FILES)) {
  await writeFile(join(OUTPUT_DIR, 'docs/guides/quick-start/src', name), source, { flag: 'wx' });
}
const errors = await typeCheck(programs);

beforeEach(() => jest.spyOn(console, 'log').mockReturnValue(undefined));
afterEach(() => {
  jest.useRealTimers();
  jest.restoreAllMocks();
});

// Snippets create SQLite files in the working directory, so they run in a temporary folder.
const originalCwd = resolve('.');
let folder: string;
beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'nestjs-locked-docs-'));
  process.chdir(folder);
  process.env['LOCK_URL'] = 'memory:';
});
afterAll(async () => {
  process.chdir(originalCwd);
  await rm(folder, { recursive: true, force: true });
});

it('all snippets compile', () => {
  expect(errors).toEqual([]);
});

describe('runs the snippet, which needs no server, at', () => {
  const runnable = programs.filter((program) => canRun(program) && !hasTests(program));
  it.each(runnable.map((program) => [`${program.snippet.page}:${program.snippet.line}`, program] as const))(
    '%s',
    async (_, program) => {
      await expect(run(program)).resolves.toBeUndefined();
    },
  );
});

for (const program of programs.filter(hasTests)) {
  if (program.snippet.page !== DATABASE_TESTS_PAGE) await import(program.path);
}
