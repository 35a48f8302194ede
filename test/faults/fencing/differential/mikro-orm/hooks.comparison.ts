// Runs programs without parallel branches, whose hooks only read, through `em.transactional()` and through a fenced
// transaction that a method has joined. Finds where the stored rows or the errors differ.
import { isDeepStrictEqual } from 'node:util';
import * as fc from 'fast-check';
import type { Run } from '../../../../support/fencing/mikro-orm/library.fixture.mjs';
import { anyKeyOf } from './any-key-of.js';
import { defineChanges, defineReads, type Library } from './hooks.steps.js';

export type Hook = [event: (typeof EVENTS)[number], read: keyof ReturnType<typeof defineReads>];
export type Step = [change: keyof ReturnType<typeof defineChanges>, folderIndex: number];

interface Program {
  readonly hooks: Hook[];
  /** The collections that are loaded at the start. */
  readonly populate: ('files' | 'tags')[];
  readonly steps: Step[];
}

const ROWS = `
  INSERT INTO folders (id, size, code, parent_id) VALUES (1, 10, 'a', NULL), (2, 20, NULL, 1);
  INSERT INTO files (id, size, folder_id) VALUES (1, 1, 1), (2, 2, 1), (3, 3, 2), (4, 4, 2);
  INSERT INTO library_tags VALUES (1), (2), (3);
  INSERT INTO folders_tags (folder_id, tag_id) VALUES (1, 1), (2, 2)`;

const EVENTS = ['beforeCreate', 'afterCreate', 'beforeUpdate', 'afterUpdate', 'beforeDelete', 'afterDelete'] as const;

export function generatePrograms(library: Library, seed: number, count: number): Promise<Program[]> {
  const program = fc.record({
    hooks: fc.array(fc.tuple(fc.constantFrom(...EVENTS), anyKeyOf(defineReads(library))), {
      minLength: 1,
      maxLength: 4,
    }),
    populate: fc.subarray<Program['populate'][number]>(['files', 'tags']),
    steps: fc.array(fc.tuple(anyKeyOf(defineChanges(library)), fc.nat(1)), { minLength: 1, maxLength: 6 }),
  });
  return fc.sample<Program>(program, { seed, numRuns: count, plugins: [fc.unbiased()] });
}

async function runProgram(library: Library, { populate, steps }: Program): Promise<void> {
  const { em, Folder } = library;
  const changes = defineChanges(library);
  const first = await em.findOneOrFail(Folder, 1, { populate });
  const second = await em.findOneOrFail(Folder, 2, { populate });
  let n = 100;
  for (const [change, index] of steps) {
    const [folder, other] = index === 0 ? [first, second] : [second, first];
    await changes[change]({ folder, other, n });
    n += 10;
  }
  // The last flush of a transaction has no guard.
  await em.flush();
}

async function observe(library: Library, run: Run, program: Program): Promise<Record<string, unknown>> {
  const reads = defineReads(library);
  await library.reset(ROWS);
  const subscribers = program.hooks.map(([event, read]) => ({ [event]: reads[read] }));
  const error = await run(() => runProgram(library, program), subscribers).then(() => undefined, String);
  return { error, ...(await library.readRows()) };
}

/** Returns the first difference, as text. */
export async function compare(library: Library, program: Program): Promise<string[]> {
  const expected = await observe(library, library.runPlain, program);
  const actual = await observe(library, library.runGuarded, program);
  const name = Object.keys(expected).find((key) => !isDeepStrictEqual(expected[key], actual[key]));
  if (name === undefined) return [];
  const show = JSON.stringify;
  return [`${name} is ${show(actual[name])} instead of ${show(expected[name])} in ${show(program)}`];
}
