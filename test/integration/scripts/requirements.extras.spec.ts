import { mkdtemp, rm, symlink } from 'node:fs/promises';
import { createServer, type AddressInfo, type Server } from 'node:net';
import { once } from 'node:events';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { listDeclaredNames } from '../../../scripts/requirements/declared.ts';
import { prepareProjects } from '../../../scripts/requirements/prepare-projects.ts';
import { listRequirements, listSpecsOf } from '../../../scripts/support/projects.ts';
import { runNode } from '../../support/processes/run-node.js';
import { findOrInstall } from '../../support/servers/programs.js';
import { RedisServer } from '../../support/servers/redis-server.js';
import { startServer } from '../../support/servers/start-server.js';

const declaredBy = (tag: string): NodeJS.ProcessEnv => ({
  ...process.env,
  LOCKED_DECLARED: listDeclaredNames(listRequirements([`test/integration/orders.${tag}.spec.ts`], {})).join(','),
});

/** Only accepts connections, which is all that the check of a URL needs. */
async function startImitationServer(): Promise<Server> {
  const server = createServer((socket) => socket.destroy()).listen(0, '127.0.0.1');
  await once(server, 'listening');
  return server;
}

const getAddress = (server: Server): string => `127.0.0.1:${(server.address() as AddressInfo).port}`;

describe('a spec fails, although this machine has what it needs,', () => {
  it('if it uses a program that its project does not declare', async () => {
    await expect(findOrInstall({ program: 'sh', packages: ['dash'] }, process.env)).rejects.toThrow(
      /uses dash.*projects\.mjs/,
    );
  });

  it('if it uses an undeclared server that a URL names', async () => {
    const env = { ...declaredBy('postgres'), LOCKED_REDIS_URL: 'redis://127.0.0.1:1' };
    await expect(startServer('redis', env)).rejects.toThrow(/uses a redis server/);
  });

  it('if it has no tag and connects to a server', async () => {
    const env = { ...declaredBy('service'), LOCKED_REDIS_URL: 'redis://127.0.0.1:1' };
    await expect(startServer('redis', env)).rejects.toThrow(/uses a redis server/);
  });

  it('if it controls a server that its tag only lets it connect to', async () => {
    await expect(RedisServer.start({}, declaredBy('redis'))).rejects.toThrow(/uses redis-server/);
  });
});

it('only a run that selects the other database clients needs their large downloads', () => {
  const listNames = (env: NodeJS.ProcessEnv) =>
    listRequirements(['test/integration/orders.postgres.spec.ts'], env).map(({ name }) => name);
  expect(listNames({})).toEqual(['postgres']);
  expect(listNames({ LOCKED_ALL_ROUNDS: '1' })).toEqual(['postgres', 'redis', 'mariadb']);
  expect(listNames({ LOCKED_WITH: 'prisma-6' })).toEqual(['postgres', 'tools/prisma-6']);
  expect(listNames({ LOCKED_WITH: 'all' })).toEqual(expect.arrayContaining(['mysql', 'tools/prisma']));
});

describe('on a machine that lacks Redis and cannot install it', () => {
  let env: NodeJS.ProcessEnv & { PATH: string };
  let sqlServer: Server;

  beforeEach(async () => {
    env = { PATH: await mkdtemp(join(tmpdir(), 'nestjs-locked-path-')), LOCKED_NO_APT: '1', LOCKED_SKIP_BUILD: '1' };
    await symlink(process.execPath, join(env.PATH, 'node'));
    sqlServer = await startImitationServer();
    env['LOCKED_POSTGRES_URL'] = `postgres://${getAddress(sqlServer)}`;
    env['LOCKED_MARIADB_URL'] = `mariadb://${getAddress(sqlServer)}`;
  });
  afterEach(async () => {
    await once(sqlServer.close(), 'close');
    await rm(env.PATH, { recursive: true });
  });

  it('npm test leaves out only the specs of Redis, and says how to enable them', async () => {
    const { omitArgs, notes } = await prepareProjects(['main'], env, { mayOmit: true });

    const args = ['node_modules/jest/bin/jest.js', '--listTests', ...omitArgs];
    const { output } = await runNode(args, { env: { ...env, LOCKED_PROJECTS: 'main' } });
    const omitted = listSpecsOf(['main']).filter((spec) => !output.includes(spec));
    expect(omitted).toEqual(listSpecsOf(['main']).filter((spec) => spec.endsWith('.redis.spec.ts')));
    expect(notes.join('\n')).toMatch(/NOT RUN: \*\.redis\.spec\.ts.*apt-get install redis-server.*LOCKED_REDIS_URL/s);
  }, 120_000);

  it.each([
    ['every server is required', [], { LOCKED_REQUIRE_SERVERS: '1' }],
    ['the project is selected', ['--project', 'main'], {}],
    ['the command is test:slow', ['--slow'], {}],
  ])('the command stops with one message if %s', async (_, args, variables) => {
    const { code, output } = await runNode(['scripts/test.ts', ...args], { env: { ...env, ...variables } });
    expect(output.match(/sudo apt-get install .*/g)).toEqual([expect.stringContaining('redis-server')]);
    expect(output).not.toMatch(/build|Tests:/i);
    expect(code).toBe(1);
  });

  it('a spec that is selected by name fails', async () => {
    const { code, output } = await runNode(['node_modules/jest/bin/jest.js', 'backends/redis/backend.redis'], { env });
    expect(output).toMatch(/This machine lacks redis.*This test needs redis/s);
    expect(code).toBe(1);
  }, 120_000);

  it('a URL replaces the program for as long as its server is reachable', async () => {
    const server = await startImitationServer();
    env['LOCKED_REDIS_URL'] = `redis://:secret@${getAddress(server)}`;
    const prepare = () => prepareProjects(['main'], env, { mayOmit: true });
    try {
      expect(await prepare()).toEqual({ omitArgs: [], notes: [] });
    } finally {
      await once(server.close(), 'close');
    }
    await expect(prepare()).rejects.toMatchObject({
      message: 'The server in LOCKED_REDIS_URL is unreachable (ECONNREFUSED). Start it, or unset the variable.',
    });
  });
});
