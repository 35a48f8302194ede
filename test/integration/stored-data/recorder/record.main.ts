// Records the fixtures of one storage format from the tarball of a release. See ../README.md.
import { execFile } from 'node:child_process';
import { cp } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { Project } from '../../../support/package/project.js';
import { type BackendName, BACKENDS, startStores, stopStores } from '../backends.js';
import { type Fixture, writeFixture } from '../fixture.js';

/** The `outDir` of tsconfig.json. */
const COMPILED = 'dist/recorder';
const WRITER = `${COMPILED}/test/integration/stored-data/recorder/write.child.js`;

async function record(project: Project, format: number, backend: BackendName): Promise<void> {
  const stores = await startStores(backend);
  const { locks, fences } = stores;

  try {
    const args = [WRITER, String(format), locks.url, (fences ?? locks).url];
    const { stdout, stderr } = await promisify(execFile)(process.execPath, args, { cwd: project.folder });
    process.stderr.write(stderr);

    const output = JSON.parse(stdout) as Pick<Fixture, 'results' | 'cache'>;
    await writeFixture(format, backend, { ...output, locks: await locks.dump(), fences: (await fences?.dump()) ?? [] });
  } finally {
    await stopStores(stores);
  }
}

const [formatArgument, tarball, ...selected] = process.argv.slice(2);
const format = Number(formatArgument);
const available = (Object.keys(BACKENDS) as BackendName[]).filter((name) => BACKENDS[name].firstFormat <= format);
const backends = available.filter((name) => selected.length === 0 || selected.includes(name));

if (!tarball || backends.length === 0 || backends.length < selected.length) {
  throw new Error(`Expected the arguments <format> <tarball> [${Object.keys(BACKENDS).join(' | ')}]...`);
}

const project = await Project.fromTarball(tarball);

try {
  await project.copy(COMPILED);
  // The stub of `@nestjs/locks`, which the release imports.
  await cp('test/support/nestjs-locks', join(project.folder, 'node_modules/@nestjs/locks'), { recursive: true });

  for (const backend of backends) {
    await record(project, format, backend);
    console.log(`Recorded format ${format} on ${backend}.`);
  }
} finally {
  await project.remove();
}
