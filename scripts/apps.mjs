// `npm run apps`: installs this package into applications as people have them, and sees that they build, run and are tested.
// `-- nest-11 esbuild`: only these. It needs npm's registry.
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import pMap from 'p-map';
import { Application, commitTo } from './apps/application.mjs';
import { APPLICATIONS } from './apps/applications.mjs';
import { buildForTests } from './support/build.mjs';
import { npm } from './support/run.mjs';
import { main, ROOT, ScriptError } from './support/script.mjs';
import { stage } from './support/stage.mjs';
import { copyWorkingTree } from './support/working-tree.mjs';

/** So many at a time: they wait for the registry, and for the disk. */
const WIDTH = 2;

function chosen(names) {
  const unknown = names.filter((name) => !Object.hasOwn(APPLICATIONS, name));
  const known = Object.keys(APPLICATIONS);
  if (unknown.length > 0) throw new ScriptError(`Unknown: ${unknown.join(', ')}. There are: ${known.join(', ')}`, 2);
  return names.length > 0 ? names : known;
}

/** What an application may install: the tarball that would be published, or a repository. */
async function sourcesIn(folder) {
  const pack = ['pack', '--json', '--ignore-scripts', `--pack-destination=${folder}`];
  const output = await npm(pack);
  const repository = join(folder, 'nestjs-locked');
  mkdirSync(repository);
  await copyWorkingTree(repository);
  await commitTo(repository);
  return { tarball: join(folder, JSON.parse(output)[0].filename), git: `git+${pathToFileURL(repository)}` };
}

function stepOf(name, folder, sources, redis) {
  const recipe = APPLICATIONS[name];
  const application = new Application(join(folder, name, 'app'), recipe);
  const parts = {
    made: () => application.make(),
    pasted: () => application.paste(redis),
    installed: () => application.install(recipe.fromGit ? sources.git : sources.tarball),
    built: () => application.build(),
    answered: () => application.call(),
    tested: () => application.test(),
  };
  return async () => {
    for (const [part, work] of Object.entries(parts)) {
      await work();
      console.log(`  ${name}: ${part}`);
    }
    return Object.keys(parts).join(', ');
  };
}

await main(async () => {
  const names = chosen(process.argv.slice(2));
  await buildForTests();
  const { startRedis } = await import(pathToFileURL(join(ROOT, 'dist/test/support/servers/redis-server.js')));
  const folder = mkdtempSync(join(tmpdir(), 'nestjs-locked-apps-'));
  const redis = await startRedis();
  const failures = [];
  try {
    const sources = await sourcesIn(folder);
    const check = (name) =>
      stage(name, stepOf(name, folder, sources, redis.url)).catch((error) =>
        failures.push(`${name}: ${error instanceof ScriptError ? error.message : error.stack}`),
      );
    await pMap(names, check, { concurrency: WIDTH });
  } finally {
    await redis.stop();
    rmSync(folder, { recursive: true, force: true });
  }
  for (const failure of failures) console.log(`\n${failure}`);
  console.log(`${names.length - failures.length} passed, ${failures.length} failed`);
  return failures.length === 0 ? 0 : 1;
});
