import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, dirname, join, resolve } from 'node:path';
import { jest } from '@jest/globals';
import type { INestApplication, Type } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { StrictMode } from '../../../lib/core/diagnostics/strict-mode.js';
import { Assembler, OUTPUT_DIR } from './program.js';
import { canRun, hasTests, run } from './run.js';
import { DATABASE_TESTS_PAGE, readPages } from './snippet.js';
import { typeCheck } from './type-check.js';
import { allowWarnings } from '../../support/allow-warnings.js';

allowWarnings(/^NESTJS_LOCKED_METRICS .* no meter provider/);

// Makes every Locker strict, including those that an example creates itself. The output guard fails on a warning.
const parseStrict = StrictMode.parse.bind(StrictMode);
StrictMode.parse = (option = true) => parseStrict(option);

const pages = await readPages();
const assembler = new Assembler(pages.keys());
const programs = [...pages.values()].flat().map((snippet) => assembler.assemble(snippet));
await rm(OUTPUT_DIR, { recursive: true, force: true });
for (const { path, source } of programs) {
  await mkdir(dirname(path), { recursive: true });
  await writeFile(path, source, { flag: 'wx' });
}
const errors = await typeCheck(programs);
const example = await Promise.all(
  (pages.get('README.md') ?? []).flatMap(({ file, code }) => {
    const copy = file === undefined ? [] : [readFile(join('scripts/apps/example', basename(file)), 'utf8')];
    return copy.map(async (text) => ({ file, code, copy: await text }));
  }),
);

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

describe('the example of README.md that needs no server', () => {
  it('has the same text as the files in scripts/apps/example', () => {
    expect(example.map(({ file }) => file)).toHaveLength(3);
    for (const { code, copy } of example) expect(copy).toBe(code);
  });

  // The applications share only their files. `npm run apps` runs the example in two processes.
  it('books a seat only once for concurrent requests to two applications', async () => {
    const { SeatsModule } = (await import(join(OUTPUT_DIR, 'README/src/seats.module.ts'))) as {
      readonly SeatsModule: Type;
    };
    const start = async (): Promise<INestApplication> => {
      const app = await NestFactory.create(SeatsModule, { logger: ['error'], abortOnError: false });
      await app.listen(0, '127.0.0.1');
      return app;
    };
    const book = async (app: INestApplication, seat: string): Promise<Response> =>
      await fetch(`${await app.getUrl()}/seats/${encodeURIComponent(seat)}`, { method: 'POST' });
    const apps = [await start(), await start()] as const;
    try {
      // A seat with a line break must not book the seats on its lines.
      await (await book(apps[0], '12A\n2A')).text();
      for (const seat of ['12A', '2A']) {
        const responses = await Promise.all(apps.map(async (app) => await (await book(app, seat)).text()));
        expect(responses.sort()).toEqual([`Seat ${seat} is taken`, `Seat ${seat} is yours`]);
      }
    } finally {
      await Promise.all(apps.map((app) => app.close()));
    }
  });
});
