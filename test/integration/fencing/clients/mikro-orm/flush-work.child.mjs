// @ts-check
// Prints how many function calls a fenced transaction with a joined method adds to `em.transactional()`, for each
// program and number of rows. V8's coverage counts the calls in MikroORM's core and in our client for it.
import { Session } from 'node:inspector/promises';
import { openLibrary } from '../../../../support/fencing/mikro-orm/library.fixture.mjs';

const COUNTED_FILES = /@mikro-orm\/core\/|\/lib\/fencing\/clients\/mikro-orm\//;

/** @type {import('../../../../support/fencing/mikro-orm/library.fixture.mjs').Options & { programs: (keyof typeof PROGRAMS)[], sizes: number[] }} */
const options = JSON.parse(process.argv[2] ?? '');
const session = new Session();
session.connect();
await session.post('Profiler.enable');
await session.post('Profiler.startPreciseCoverage', { callCount: true });
const library = await openLibrary(options);
const { em, Folder, File } = library;

const createFolder = (/** @type {number} */ id) => em.create(Folder, { id }, { partial: true });
const listNewIds = (/** @type {number} */ rows) => Array.from({ length: rows }, (_, index) => rows + 1 + index);

/** @satisfies {Record<string, (rows: number) => unknown>} */
const PROGRAMS = {
  'reads rows': () => em.find(Folder, {}),
  'creates entities of two types in turns': (rows) => {
    for (const id of listNewIds(rows)) em.create(File, { id, folder: createFolder(id) });
  },
};

/** Returns the number of calls since it was last called. */
async function takeCallCount() {
  const { result } = await session.post('Profiler.takePreciseCoverage');
  const functions = result.filter(({ url }) => COUNTED_FILES.test(url)).flatMap((script) => script.functions);
  return functions.reduce((sum, { ranges }) => sum + (ranges[0]?.count ?? 0), 0);
}

/**
 * @param {typeof library.runPlain} run
 * @param {keyof typeof PROGRAMS} program
 * @param {number} rows
 */
async function countCalls(run, program, rows) {
  await library.reset(`INSERT INTO folders (id) SELECT generate_series(1, ${rows})`);
  await takeCallCount();
  await run(async () => {
    await PROGRAMS[program](rows);
    // The last flush of a transaction has no guard.
    await em.flush();
  });
  return await takeCallCount();
}

/** @type {Record<string, { plain: number, added: number }[]>} */
const results = {};
for (const program of options.programs) {
  const counts = [];
  for (const rows of options.sizes) {
    const plain = await countCalls(library.runPlain, program, rows);
    const guarded = await countCalls(library.runGuarded, program, rows);
    counts.push({ plain, added: guarded - plain });
  }
  results[program] = counts;
}
console.log(JSON.stringify(results));
await library.close();
