// `npm run apps`: installs this package into typical NestJS applications, and checks that they build, run and pass
// their tests without a warning. `npm run apps -- nest-11 esbuild` checks only those. Needs the npm registry.
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { inspect } from 'node:util';
import pMap from 'p-map';
import { Application, createRepository } from './apps/application.ts';
import { APPLICATIONS, type Recipe } from './apps/applications.ts';
import { NxApplication } from './apps/nx-application.ts';
import { listQuickStartSteps, type Steps } from './apps/quick-start.ts';
import { ShopApplication } from './apps/shop-application.ts';
import { buildForTests } from './support/build.ts';
import { parsePackOutput } from './support/pack-output.ts';
import { npm } from './support/run.ts';
import { main, ROOT, ScriptError } from './support/script.ts';
import { stage } from './support/stage.ts';
import { copyWorkingTree } from './support/working-tree.ts';

/** Where to install this package from. */
interface Sources {
  /** The tarball that would be published. */
  readonly tarball: string;
  /** The URL of a git repository. */
  readonly git: string;
}

type RedisServerModule = typeof import('../test/support/servers/redis-server.js');

/** The number of applications to check concurrently. Most of their time goes to the registry and the disk. */
const CONCURRENCY = 2;

function selectApplications(names: string[]): [string, Recipe][] {
  const unknown = names.filter((name) => !Object.hasOwn(APPLICATIONS, name));
  const known = Object.keys(APPLICATIONS);
  if (unknown.length > 0)
    throw new ScriptError(`Unknown applications: ${unknown.join(', ')}. Choose from: ${known.join(', ')}`, 2);
  return Object.entries(APPLICATIONS).filter(([name]) => names.length === 0 || names.includes(name));
}

async function createSources(folder: string): Promise<Sources> {
  const pack = ['pack', '--json', '--ignore-scripts', `--pack-destination=${folder}`];
  const output = await npm(pack);
  const repository = join(folder, 'nestjs-locked');
  mkdirSync(repository);
  await copyWorkingTree(repository);
  await createRepository(repository);
  return { tarball: join(folder, parsePackOutput(output).filename), git: `git+${pathToFileURL(repository).href}` };
}

function createApplication(folder: string, recipe: Recipe): Application {
  if (recipe.shop) return new ShopApplication(folder, recipe);
  if (recipe.nx) return new NxApplication(folder, recipe);
  return new Application(folder, recipe);
}

function listSteps(folder: string, recipe: Recipe, sources: Sources, redisUrl: string): Steps {
  const application = createApplication(folder, recipe);
  return {
    created: () => application.create(),
    'example added': () => application.addExample(redisUrl),
    installed: () => application.install(recipe.fromGit ? sources.git : sources.tarball),
    built: () => application.build(),
    responded: () => application.checkResponses(),
    tested: () => application.test(),
  };
}

/** Runs named steps in order, and returns their names. */
async function runSteps(name: string, steps: Steps): Promise<string> {
  for (const [step, work] of Object.entries(steps)) {
    await work();
    console.log(`  ${name}: ${step}`);
  }
  return Object.keys(steps).join(', ');
}

/** Checks one application, with a Redis server of its own. */
async function checkApplication(name: string, recipe: Recipe, folder: string, sources: Sources): Promise<string> {
  const built = pathToFileURL(join(ROOT, 'dist/harness/test/support/servers/redis-server.js'));
  const { startRedis } = (await import(built.href)) as RedisServerModule;
  // The default of Redis, and of its Docker image.
  const redis = await startRedis({ config: { appendonly: 'no' } });
  try {
    const steps = recipe.quickStart
      ? listQuickStartSteps(folder, recipe, sources.tarball, redis.adminUrl)
      : listSteps(folder, recipe, sources, redis.url);
    return await runSteps(name, steps);
  } finally {
    await redis.stop();
  }
}

await main(async () => {
  const applications = selectApplications(process.argv.slice(2));
  await buildForTests();
  const folder = mkdtempSync(join(tmpdir(), 'nestjs-locked-apps-'));
  const failures: string[] = [];
  try {
    const sources = await createSources(folder);
    const check = ([name, recipe]: [string, Recipe]) =>
      stage(name, () => checkApplication(name, recipe, join(folder, name, 'app'), sources)).catch((error: unknown) =>
        failures.push(`${name}: ${error instanceof ScriptError ? error.message : inspect(error)}`),
      );
    await pMap(applications, check, { concurrency: CONCURRENCY });
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
  for (const failure of failures) console.log(`\n${failure}`);
  console.log(`${applications.length - failures.length} passed, ${failures.length} failed`);
  return failures.length === 0 ? 0 : 1;
});
