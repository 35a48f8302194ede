// Derives what a spec needs from its text and its imports, so a new spec needs no entry anywhere. A rule may match too
// much. If it matches too little, `assertPlanned()` fails the test on every machine.
import { existsSync, readdirSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { ROOT } from '../support/script.mjs';
import { readSpecSources } from './spec-sources.mjs';

/** These files define the helpers for every server, so their text does not show which one a spec uses. */
const DEFINES_HELPERS = /^(scripts|sample-app|test\/support\/(servers|brokers))\/(?!.*\.spec\.ts$)/;
/** These name every folder of clients. In a quick run, the spec itself says which ones it installs. */
const LISTS_ALL_CLIENTS = /\/(bank\.fixture\.ts|open-client\.mjs)$/;

/** Servers that a spec kills or reconfigures. They must be local programs. */
const DEDICATED = {
  redis: (spec) => spec.imports('redis-server') || spec.imports('sentinel-server'),
  postgres: (spec) => spec.imports('sql-server') && spec.mentions(/'postgres'|\bstartPostgres\b/),
  mariadb: (spec) => spec.imports('sql-server') && spec.mentions(/'mariadb'|\bstartMariadb\b/),
  zookeeper: (spec) => spec.imports('zookeeper-server'),
  cassandra: (spec) => spec.allowsLarge(/cassandra/) && spec.imports('cassandra-server'),
  mongodb: (spec) => spec.allowsLarge(/mongodb/) && spec.mentions(/\bMongodb(Server|Replica)|Sharded|findMongod/),
};

const callsStartServer = (name) => (spec) => spec.imports('start-server') && spec.mentions(new RegExp(`'${name}'`));

/** Servers for which a URL in the environment, or Docker, is enough. */
const REPLACEABLE = {
  redis: callsStartServer('redis'),
  postgres: callsStartServer('postgres'),
  mariadb: callsStartServer('mariadb'),
  zookeeper: callsStartServer('zookeeper'),
  cassandra: (spec) => spec.allowsLarge(/cassandra/) && callsStartServer('cassandra')(spec),
  mongodb: (spec) => spec.allowsLarge(/mongodb/) && spec.imports('mongodb-definition'),
};

const usesTools = (spec) => spec.allowsLarge(/\.tools\.spec|\/clients\/prisma\//);

const OTHERS = {
  pgbouncer: (spec) => spec.imports('pg-bouncer'),
  pgpool: (spec) => spec.imports('pgpool'),
  faketime: (spec) => spec.imports('fake-wall-clock'),
  gcc: (spec) => spec.imports('slow-disk'),
  rabbitmq: (spec) => spec.imports('rabbitmq'),
  nats: (spec) => spec.mentions(/\bstartNats\b/),
  mosquitto: (spec) => spec.mentions(/\bstartMosquitto\b/),
  python: (spec) => spec.mentions(/(?<!function )\binstallPython\b/),
  'redis-py': (spec) => spec.imports('client-programs'),
  kazoo: (spec) => spec.imports('client-programs'),
  curator: (spec) => spec.imports('client-programs'),
  chromium: (spec) => spec.allowsLarge(/dashboard-page/) && spec.imports('launch-chromium'),
  mysql: (spec) => spec.allowsLarge(/mysql-8/) && spec.imports('mysql-server'),
  valkey: (spec) => spec.allowsLarge(/valkey/) && spec.imports('valkey'),
  kafka: (spec) => spec.allowsLarge(/kafka/) && spec.imports('kafka'),
  'rabbitmq-4': (spec) => spec.isFullRun && spec.mentions(/'conda-forge'/),
  'node-24': (spec) =>
    spec.mentions(usesTools(spec) ? /\binstall(Node|ForChild)\(/ : /\binstallNode\(/, LISTS_ALL_CLIENTS),
  'tools/docs': (spec) => spec.mentions(/'docs:build'/),
};

/** A spec needs a folder of `tools/` if it installs clients and names that folder. */
function createToolRules(env) {
  const isClients = (name) => !['bench', 'better-sqlite3', 'docs', 'stryker'].includes(name);
  const folders = readdirSync(join(ROOT, 'tools')).filter((name) =>
    existsSync(join(ROOT, 'tools', name, 'package.json')),
  );
  const needs = (folder) => (spec) => {
    if (!spec.mentions(/\binstallClient\(/)) return false;
    if (folder === 'prisma' && env.LOCKED_WITH_PRISMA) return true;
    return usesTools(spec) && spec.mentions(new RegExp(`'${folder}'`), spec.isFullRun ? undefined : LISTS_ALL_CLIENTS);
  };
  return folders.filter(isClients).map((folder) => [`tools/${folder}`, needs(folder)]);
}

function describeSpec(sources, isFullRun) {
  const callers = sources.filter(({ name }) => !DEFINES_HELPERS.test(name));
  return {
    isFullRun,
    imports: (helper) => sources.some(({ name }) => name.startsWith('test/support/') && name.endsWith(`/${helper}.ts`)),
    mentions: (pattern, except) => callers.some(({ name, text = '' }) => !except?.test(name) && pattern.test(text)),
    /** In a quick run, a large download is only for the specs that are named after it. */
    allowsLarge: (path) => isFullRun || path.test(sources[0].name),
  };
}

/**
 * Returns the names of what the spec files need, and whether a server elsewhere can replace each.
 *
 * @returns {{ name: string, isReplaceable: boolean }[]}
 */
export function findRequirements(files, env) {
  const cache = new Map();
  // A unit spec may share a fixture with other specs, but must not start its servers.
  const specs = files
    .filter((file) => !resolve(file).startsWith(join(ROOT, 'test/unit/')))
    .map((file) => describeSpec(readSpecSources([file], cache), Boolean(env.LOCKED_ALL_ROUNDS)));
  const select = (rules) => rules.filter(([, matches]) => specs.some(matches)).map(([name]) => name);
  const local = select([...Object.entries(DEDICATED), ...Object.entries(OTHERS), ...createToolRules(env)]);
  const names = new Set([...select(Object.entries(REPLACEABLE)), ...local]);
  return [...names].map((name) => ({ name, isReplaceable: !local.includes(name) }));
}
