// @ts-check
// Runs programs without parallel branches, whose hooks only read, through `em.transactional()` and through a fenced
// transaction that a method has joined. Prints where the stored rows or the errors differ.
import { isDeepStrictEqual } from 'node:util';
import fc from 'fast-check';
import { openLibrary } from '../../../support/fencing/mikro-orm/library.fixture.mjs';

/**
 * @import { EventArgs } from '@mikro-orm/core'
 * @import { Folder, Options } from '../../../support/fencing/mikro-orm/library.fixture.mjs'
 * @typedef {{ folder: Folder, other: Folder, n: number }} Target Both stored folders, and a number for new IDs.
 * @typedef {object} Program
 * @property {[event: typeof EVENTS[number], read: keyof typeof READS][]} hooks
 * @property {('files' | 'tags')[]} populate The collections that are loaded at the start.
 * @property {[change: keyof typeof CHANGES, index: number][]} steps
 */

/** @type {Options & { seeds: number[], count: number, examples: Record<string, Program> }} */
const options = JSON.parse(process.argv[2] ?? '');
const library = await openLibrary(options);
const { em, Folder, File, Tag } = library;

const ROWS = `
  INSERT INTO folders (id, size, code, parent_id) VALUES (1, 10, 'a', NULL), (2, 20, NULL, 1);
  INSERT INTO files (id, size, folder_id) VALUES (1, 1, 1), (2, 2, 1), (3, 3, 2), (4, 4, 2);
  INSERT INTO library_tags VALUES (1), (2), (3);
  INSERT INTO folders_tags (folder_id, tag_id) VALUES (1, 1), (2, 2)`;

const EVENTS = /** @type {const} */ ([
  'beforeCreate',
  'afterCreate',
  'beforeUpdate',
  'afterUpdate',
  'beforeDelete',
  'afterDelete',
]);

/** @satisfies {Record<string, (args: EventArgs<{ id: number }>) => Promise<unknown>>} */
const READS = {
  // A lookup by ID alone would be answered from the identity map.
  'its entity': ({ entity, meta }) => em.find(meta.class, { id: { $in: [entity.id] } }),
  'its entity with relations': ({ entity, meta }) =>
    em.find(meta.class, { id: { $in: [entity.id] } }, { populate: ['*'] }),
  'its entity with relations and refresh': ({ entity, meta }) =>
    em.findOne(meta.class, entity.id, { populate: listRelations(meta), refresh: true }),
  'its collections': async ({ entity, meta }) => {
    const collections = meta.relations.filter(({ kind }) => kind !== 'm:1');
    for (const { name } of collections) await Reflect.get(entity, /** @type {string} */ (name)).init();
  },
  'its entity in a fork': ({ entity, meta }) =>
    em.fork({ keepTransactionContext: true }).findOne(meta.class, entity.id),
  'all folders': () => em.find(Folder, {}, { orderBy: { id: 'asc' } }),
  'all folders with files': () => em.find(Folder, {}, { populate: ['files'], orderBy: { id: 'asc' } }),
  'all folders with tags': () => em.find(Folder, {}, { populate: ['tags'], orderBy: { id: 'asc' } }),
  'all tags with folders': () => em.find(Tag, {}, { populate: ['folders'], orderBy: { id: 'asc' } }),
  'all files': () => em.find(File, {}, { orderBy: { id: 'asc' } }),
  'a count': () => em.count(File),
  'a folder with refresh': () => em.findOne(Folder, 2, { refresh: true }),
  'a folder with refresh()': () => em.refresh(em.getReference(Folder, 2)),
};

// A query that filled in the missing `code` would make MikroORM itself repeat the write, in no fixed order.
const createFolder = (/** @type {number} */ id) => em.create(Folder, { id, code: null }, { partial: true });
const listRelations = (/** @type {EventArgs<{ id: number }>['meta']} */ meta) =>
  /** @type {never[]} */ (meta.relations.map(({ name }) => name));
const createTag = (/** @type {number} */ id) => em.create(Tag, { id }, { partial: true });
const findFile = (/** @type {Folder} */ folder) => em.findOne(File, { folder }, { orderBy: { id: 'asc' } });

/** @satisfies {Record<string, (target: Target) => unknown>} */
const CHANGES = {
  'size: set': ({ folder, n }) => (folder.size = n),
  'code: set': ({ folder, n }) => (folder.code = String(n)),
  'code: clear': ({ folder }) => (folder.code = null),
  'parent: create': ({ folder, n }) => (folder.parent = createFolder(n)),
  'folder: create with a new parent': ({ n }) => (createFolder(n).parent = createFolder(n + 1)),
  'folder: create with a new origin': ({ n }) => (createFolder(n).origin = createFolder(n + 1)),
  'folder: create after its parent': ({ n }) => {
    const parent = createFolder(n);
    createFolder(n + 1).parent = parent;
  },
  'folder: create with a new tag': ({ n }) => {
    const tag = createTag(n);
    createFolder(n).tags.add(tag);
  },
  'tag: create with a new folder': ({ n }) => {
    const folder = createFolder(n);
    createTag(n).folders.add(folder);
  },
  'folders and files: create in turns': ({ n }) => {
    for (const id of [n, n + 1]) em.create(File, { id, folder: createFolder(id) });
  },
  'files: create': ({ folder, n }) => em.create(File, { id: n, folder }),
  'files: orphan': async ({ folder }) => {
    const [file] = (await folder.files.loadItems()).toSorted((a, b) => a.id - b.id);
    if (file) folder.files.remove(file);
  },
  'files: delete': async ({ folder }) => {
    const file = await findFile(folder);
    if (file) em.remove(file);
  },
  'files: move': async ({ folder, other }) => {
    const file = await findFile(folder);
    if (file) file.folder = other;
  },
  'tags: create': ({ folder, n }) => folder.tags.add(createTag(n)),
  'tags: toggle': async ({ folder }) => {
    const tag = await em.findOneOrFail(Tag, 1);
    await folder.tags.load();
    if (folder.tags.contains(tag)) folder.tags.remove(tag);
    else folder.tags.add(tag);
  },
  flush: () => em.flush(),
};

/**
 * @template {object} T
 * @param {T} table
 */
const anyKeyOf = (table) => fc.constantFrom(.../** @type {(keyof T)[]} */ (Object.keys(table)));

/**
 * @param {number} seed
 * @returns {Program[]}
 */
function generatePrograms(seed) {
  const program = fc.record({
    hooks: fc.array(fc.tuple(fc.constantFrom(...EVENTS), anyKeyOf(READS)), { minLength: 1, maxLength: 4 }),
    populate: fc.subarray(/** @type {Program['populate']} */ (['files', 'tags'])),
    steps: fc.array(fc.tuple(anyKeyOf(CHANGES), fc.nat(1)), { minLength: 1, maxLength: 6 }),
  });
  return fc.sample(program, { seed, numRuns: options.count, unbiased: true });
}

/** @param {Program} program */
async function runProgram({ populate, steps }) {
  const first = await em.findOneOrFail(Folder, 1, { populate });
  const second = await em.findOneOrFail(Folder, 2, { populate });
  let n = 100;
  for (const [change, index] of steps) {
    const [folder, other] = index === 0 ? [first, second] : [second, first];
    await CHANGES[change]({ folder, other, n });
    n += 10;
  }
  // The last flush of a transaction has no guard.
  await em.flush();
}

/**
 * @param {typeof library.runPlain} run
 * @param {Program} program
 * @returns {Promise<Record<string, unknown>>}
 */
async function observe(run, program) {
  await library.reset(ROWS);
  const subscribers = program.hooks.map(([event, read]) => ({ [event]: READS[read] }));
  const error = await run(() => runProgram(program), subscribers).then(() => undefined, String);
  return { error, ...(await library.readRows()) };
}

/**
 * Returns the first difference, as text.
 *
 * @param {Program} program
 */
async function compare(program) {
  const expected = await observe(library.runPlain, program);
  const actual = await observe(library.runGuarded, program);
  const name = Object.keys(expected).find((key) => !isDeepStrictEqual(expected[key], actual[key]));
  if (name === undefined) return [];
  const show = JSON.stringify;
  return [`${name} is ${show(actual[name])} instead of ${show(expected[name])} in ${show(program)}`];
}

/** @type {Record<string, string[]>} */
const differences = {};
for (const [title, program] of Object.entries(options.examples)) differences[title] = await compare(program);
for (const seed of options.seeds) {
  const found = [];
  for (const program of generatePrograms(seed)) found.push(...(await compare(program)));
  differences[seed] = found;
}
console.log(JSON.stringify(differences));
await library.close();
