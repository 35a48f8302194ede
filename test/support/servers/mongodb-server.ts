import { existsSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { MongoClient } from 'mongodb';
import { DedicatedServer } from './dedicated-server.js';
import { createMongodbDefinition, findMongod, INSTALL_MONGOD, MONGODB_DATABASE } from './mongodb-definition.js';
import { locate } from './programs.js';
import { startService } from './server-compose.js';
import type { PrepareContext, ProgramDefinition } from './server-definition.js';
import { ServerProgram } from './server-program.js';
import type { Server } from './start-server.js';

const ADMIN = { user: 'admin', password: 'admin-secret' };
const LOCKER = { user: 'locker', password: 'locker-secret' };
/** A replica set with access control needs this file. The path is relative to the server's folder. */
const KEY_FILE = 'member.key';

/** The actions that the backend needs on its collection. docs/backends/mongodb.md lists the same actions. */
const LOCK_ACTIONS = ['find', 'insert', 'update', 'createIndex'];

/**
 * Returns the server from `LOCKED_MONGODB_URL`, if that is set. Otherwise starts a temporary server without access
 * control: a standalone from a local program, or else a replica set of one member with Docker Compose.
 *
 * @throws Error that names what to install if none of these works
 */
export async function startMongodb(env: NodeJS.ProcessEnv = process.env): Promise<Server> {
  const definition = createMongodbDefinition();
  const externalUrl = env[definition.variable];
  if (externalUrl) return { url: externalUrl, stop: () => Promise.resolve() };

  const program = await findMongod(env);
  if (program) {
    const server = await ServerProgram.start(program, definition);
    return { url: definition.url(server.port), stop: () => server.stop() };
  }
  const docker = locate('docker', env);
  const service = docker && (await startService(docker, 'mongodb', definition));
  // The member announces its port inside the container, so the driver must not discover the replica set.
  if (service) return { ...service, url: `${service.url}?directConnection=true` };
  throw new Error(`This test needs MongoDB: ${INSTALL_MONGOD}, or start Docker, or set ${definition.variable}.`);
}

/** A `mongod` process that a spec may kill, pause or reconfigure. */
export class MongodbServer extends DedicatedServer {
  private constructor(
    server: ServerProgram,
    private readonly hasUsers: boolean,
    /** The definition reads this array at every restart. */
    private readonly extraArguments: string[] = [],
  ) {
    super(server);
  }

  /** Starts a standalone server with access control. `convert()` removes the further arguments. */
  static async start(environment?: NodeJS.ProcessEnv, furtherArguments: string[] = []): Promise<MongodbServer> {
    const extraArguments = ['--auth', ...furtherArguments];
    const definition = { ...createMongodbDefinition(extraArguments), environment, started: createUsers };
    return new MongodbServer(await launch({ ...definition, prepare: writeKeyFile }), true, extraArguments);
  }

  /** Starts a member of a replica set that has not been initiated yet, without access control. */
  static async startMember(replicaSet: string, environment?: NodeJS.ProcessEnv): Promise<MongodbServer> {
    const definition = createMongodbDefinition(['--replSet', replicaSet, '--oplogSize', '64']);
    return new MongodbServer(await launch({ ...definition, environment }), false);
  }

  /** Restarts a server from `start()` with its data: as a member of `replicaSet`, or without it as a standalone. */
  async convert(replicaSet?: string): Promise<void> {
    const asMember = replicaSet ? ['--replSet', replicaSet, '--oplogSize', '64', '--keyFile', KEY_FILE] : [];
    this.extraArguments.splice(0, Infinity, '--auth', ...asMember);
    await this.restart('kept');
  }

  get address(): string {
    return `${this.host}:${this.port}`;
  }

  /** The URL of a user with minimal privileges. */
  get url(): string {
    return this.urlOf(LOCKER);
  }

  /** The URL of a user with all privileges. It reaches only this server, even in a replica set. */
  get adminUrl(): string {
    return `${this.urlOf(ADMIN)}?directConnection=true${this.hasUsers ? '&authSource=admin' : ''}`;
  }

  urlOf({ user, password }: typeof LOCKER): string {
    return `mongodb://${this.hasUsers ? `${user}:${password}@` : ''}${this.address}/${MONGODB_DATABASE}`;
  }
}

/** Connects a client for the duration of `work`. */
export async function withMongodb<T>(url: string, work: (client: MongoClient) => Promise<T>): Promise<T> {
  const client = new MongoClient(url, { serverSelectionTimeoutMS: 20_000 });
  try {
    return await work(client);
  } finally {
    await client.close();
  }
}

async function launch(definition: ProgramDefinition): Promise<ServerProgram> {
  const program = await findMongod();
  if (program) return await ServerProgram.start(program, definition);
  throw new Error(`This test kills or reconfigures MongoDB servers, so it needs the program: ${INSTALL_MONGOD}.`);
}

function writeKeyFile({ folder }: PrepareContext): Promise<void> {
  return writeFile(join(folder, KEY_FILE), 'memberSecret', { mode: 0o600 });
}

/** Creates the users, unless the server has restarted with its data. */
async function createUsers(folder: string, port: number): Promise<void> {
  const marker = join(folder, 'users-created');
  if (existsSync(marker)) return;
  const writeConcern = { w: 1, j: true };
  // A server without users lets a local client create the first user.
  await withMongodb(`mongodb://127.0.0.1:${port}`, (client) =>
    client.db('admin').command({ createUser: ADMIN.user, pwd: ADMIN.password, roles: ['root'], writeConcern }),
  );
  await withMongodb(`mongodb://${ADMIN.user}:${ADMIN.password}@127.0.0.1:${port}`, async (client) => {
    const db = client.db(MONGODB_DATABASE);
    const privileges = [{ resource: { db: MONGODB_DATABASE, collection: '' }, actions: LOCK_ACTIONS }];
    await db.command({ createRole: 'locks', privileges, roles: [] });
    await db.command({ createUser: LOCKER.user, pwd: LOCKER.password, roles: ['locks'], writeConcern });
  });
  await writeFile(marker, '');
}
