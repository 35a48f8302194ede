// @ts-check
// An application whose entities need every step of a flush: a self-reference, a unique column, children with orphan
// removal, and a many-to-many relation. It is JavaScript, because a child process uses it too.
import { NestFactory } from '@nestjs/core';
import { Locked, LockModule, memory } from 'nestjs-locked';
import { mikroOrmTransactions } from 'nestjs-locked/fencing';
import { importFrom } from '../open-client.mjs';

/**
 * @import { Collection, EventSubscriber } from '@mikro-orm/core'
 * @typedef {{ id: number, size?: number, code?: string | null, parent?: Folder | null, updates?: number }} FolderRow
 * @typedef {FolderRow & { origin?: Folder | null, files: Collection<File>, tags: Collection<Tag> }} Folder
 * @typedef {{ id: number, size?: number, folder: Folder }} File
 * @typedef {{ id: number, folders: Collection<Folder> }} Tag
 * @typedef {{ url: string, folder: string }} Options `folder` is where `importFrom()` finds MikroORM.
 * @typedef {() => Promise<unknown>} Work
 * @typedef {(work: Work, subscribers?: EventSubscriber[]) => Promise<void>} Run
 */

const TABLES = ['folders_tags', 'files', 'library_tags', 'folders'];

/** @param {typeof import('@mikro-orm/core').EntitySchema} EntitySchema */
function defineEntities(EntitySchema) {
  const id = { type: 'integer', primary: true, autoincrement: false };
  const size = { type: 'integer', nullable: true };
  /** @type {import('@mikro-orm/core').EntitySchema<Folder>} */
  const Folder = new EntitySchema({
    name: 'Folder',
    tableName: 'folders',
    properties: {
      id,
      size,
      // Shows an UPDATE that repeats the stored values.
      updates: { type: 'integer', onCreate: () => 0, onUpdate: ({ updates = 0 }) => updates + 1, default: 0 },
      code: { type: 'string', nullable: true, unique: true },
      parent: { kind: 'm:1', entity: () => Folder, nullable: true },
      // An INSERT returns a column that has a default.
      origin: { kind: 'm:1', entity: () => Folder, nullable: true, defaultRaw: '1' },
      files: { kind: '1:m', entity: () => File, mappedBy: 'folder', orphanRemoval: true },
      tags: { kind: 'm:n', entity: () => Tag, owner: true, inversedBy: 'folders', pivotTable: 'folders_tags' },
    },
  });
  /** @type {import('@mikro-orm/core').EntitySchema<File>} */
  const File = new EntitySchema({
    name: 'File',
    tableName: 'files',
    properties: { id, size, folder: { kind: 'm:1', entity: () => Folder, inversedBy: 'files' } },
  });
  /** @type {import('@mikro-orm/core').EntitySchema<Tag>} */
  const Tag = new EntitySchema({
    name: 'Tag',
    tableName: 'library_tags',
    properties: { id, folders: { kind: 'm:n', entity: () => Folder, mappedBy: 'tags' } },
  });
  return { Folder, File, Tag };
}

/** @param {import('@mikro-orm/postgresql').EntityManager} em */
async function startApplication(em) {
  class Service {
    async run(/** @type {Work} */ work) {
      await work();
    }
  }
  const locked = /** @type {MethodDecorator} */ (Locked('library', { transaction: true, reentrant: true }));
  const method = Object.getOwnPropertyDescriptor(Service.prototype, 'run');
  Object.defineProperty(Service.prototype, 'run', Reflect.decorate([locked], Service.prototype, 'run', method));
  const backend = memory({ singleProcess: true });
  // A slow flush must not cost the lease, so that the specs report its work.
  const imports = [LockModule.forRoot({ backend, lease: '10m', transactions: mikroOrmTransactions(em) })];
  const module = { module: class App {}, imports, providers: [Service] };
  const app = await NestFactory.createApplicationContext(module, { logger: ['error'] });
  return { app, service: app.get(Service) };
}

/** @param {Options} options */
export async function openLibrary({ url, folder }) {
  /** @type {typeof import('@mikro-orm/postgresql')} */
  const { EntitySchema, MikroORM } = await importFrom(folder, '@mikro-orm/postgresql');
  const entities = defineEntities(EntitySchema);
  const orm = await MikroORM.init({ clientUrl: url, entities: Object.values(entities) });
  const { em } = orm;
  await em.execute(`DROP TABLE IF EXISTS ${TABLES.join()}; ${await orm.schema.getCreateSchemaSQL()}`);
  const { app, service } = await startApplication(em);

  /** @param {EventSubscriber[]} subscribers */
  function subscribe(subscribers) {
    for (const subscriber of subscribers) em.getContext().getEventManager().registerSubscriber(subscriber);
  }

  /** @type {Run} Runs `work` in MikroORM's own transaction. */
  const runPlain = (work, subscribers = []) =>
    em.fork().transactional(async () => {
      subscribe(subscribers);
      await work();
    });

  /** @type {Run} Runs `work` in a fenced transaction, after a method has joined it. */
  const runGuarded = (work, subscribers = []) =>
    service.run(async () => {
      subscribe(subscribers);
      await service.run(() => Promise.resolve());
      await work();
    });

  return {
    ...entities,
    em,
    runPlain,
    runGuarded,
    /** Replaces all rows with those that `inserts` adds. */
    reset: (/** @type {string} */ inserts) =>
      em.execute([...TABLES.map((table) => `DELETE FROM ${table}`), inserts].join(';')),
    async readRows() {
      const columns = TABLES.map((table) => `(SELECT json_agg(t ORDER BY t::text) FROM ${table} t) AS ${table}`);
      const [rows] = await em.execute(`SELECT ${columns.join()}`);
      return rows;
    },
    async close() {
      await app.close();
      await orm.close();
    },
  };
}
