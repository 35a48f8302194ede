// `npm run apps`: installs this package into applications as people have them, and sees that they build, run and are tested.
// `-- nest-11 esbuild`: only these. It needs npm's registry.
import './support/node-version.mjs';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { Application, commitTo } from './apps/application.mjs';
import { APPLICATIONS } from './apps/applications.mjs';
import { build } from './support/build.mjs';
import { install } from './support/install.mjs';
import { buildLaboratory } from './support/laboratory.mjs';
import { npm } from './support/npm.mjs';
import { main, ROOT, Trouble } from './support/run.mjs';
import { runTimed } from './support/steps.mjs';
import { copyWorkingTree } from './support/working-tree.mjs';

/** So many at a time: they wait for the registry, and for the disk. */
const WIDTH = 2;

function chosen(names) {
  const unknown = names.filter((name) => !Object.hasOwn(APPLICATIONS, name));
  const known = Object.keys(APPLICATIONS);
  if (unknown.length > 0) throw new Trouble(`Unknown: ${unknown.join(', ')}. There are: ${known.join(', ')}`, 2);
  return names.length > 0 ? names : known;
}

/** What an application may install: the tarball that would be published, or a repository. */
async function sourcesIn(folder) {
  const pack = ['pack', '--json', '--ignore-scripts', `--pack-destination=${folder}`];
  const { code, output } = await npm(pack, { stdio: ['ignore', 'pipe', 2] });
  if (code !== 0) throw new Trouble('npm pack failed.', code);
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
  const body = async () => {
    for (const [part, work] of Object.entries(parts)) {
      await work();
      console.log(`  ${name}: ${part}`);
    }
    return Object.keys(parts).join(', ');
  };
  return { name, body };
}

await main(async () => {
  const names = chosen(process.argv.slice(2));
  await install({ tools: true });
  await build();
  await buildLaboratory();
  const { startRedis } = await import(pathToFileURL(join(ROOT, 'dist/test/support/servers/redis-server.js')));
  const folder = mkdtempSync(join(tmpdir(), 'nestjs-locked-apps-'));
  const redis = await startRedis();
  const failures = [];
  try {
    const sources = await sourcesIn(folder);
    const steps = names.map((name) => stepOf(name, folder, sources, redis.url));
    const lane = async () => {
      for (let step = steps.shift(); step; step = steps.shift()) {
        const { name } = step;
        await runTimed(step).catch((error) =>
          failures.push(`${name}: ${error instanceof Trouble ? error.message : error.stack}`),
        );
      }
    };
    await Promise.all(Array.from({ length: WIDTH }, lane));
  } finally {
    await redis.stop();
    rmSync(folder, { recursive: true, force: true });
  }
  for (const failure of failures) console.log(`\n${failure}`);
  console.log(`${names.length - failures.length} passed, ${failures.length} failed`);
  return failures.length === 0 ? 0 : 1;
});
