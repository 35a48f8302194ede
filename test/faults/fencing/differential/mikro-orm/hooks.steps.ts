import type { Collection, EventArgs } from '@mikro-orm/core';
import type { Folder, openLibrary } from '../../../../support/fencing/mikro-orm/library.fixture.mjs';

export type Library = Awaited<ReturnType<typeof openLibrary>>;

type HookArgs = EventArgs<{ id: number }>;

/** Both stored folders, and a number for new IDs. */
interface Target {
  readonly folder: Folder;
  readonly other: Folder;
  readonly n: number;
}

const listRelations = (meta: HookArgs['meta']) => meta.relations.map(({ name }) => name) as never[];

/** What a hook can load. */
export function defineReads({ em, Folder, File, Tag }: Library) {
  return {
    // A lookup by ID alone would be answered from the identity map.
    'its entity': ({ entity, meta }) => em.find(meta.class, { id: { $in: [entity.id] } }),
    'its entity with relations': ({ entity, meta }) =>
      em.find(meta.class, { id: { $in: [entity.id] } }, { populate: ['*'] }),
    'its entity with relations and refresh': ({ entity, meta }) =>
      em.findOne(meta.class, entity.id, { populate: listRelations(meta), refresh: true }),
    'its collections': async ({ entity, meta }) => {
      const collections = meta.relations.filter(({ kind }: { kind: string }) => kind !== 'm:1');
      for (const { name } of collections) await (Reflect.get(entity, name as string) as Collection<object>).init();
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
  } satisfies Record<string, (args: HookArgs) => Promise<unknown>>;
}

export function defineChanges({ em, Folder, File, Tag }: Library) {
  // A query that filled in the missing `code` would make MikroORM itself repeat the write, in no fixed order.
  const createFolder = (id: number) => em.create(Folder, { id, code: null }, { partial: true });
  const createTag = (id: number) => em.create(Tag, { id }, { partial: true });
  const findFile = (folder: Folder) => em.findOne(File, { folder }, { orderBy: { id: 'asc' } });

  return {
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
  } satisfies Record<string, (target: Target) => unknown>;
}
