// Checks the fixtures themselves. api.spec.ts runs the same programs with the current package.
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Project } from '../../support/package/project.js';
import { getProgramFolder, type Release, RELEASES, getTarballPath } from '../../support/package/releases.js';
import { type Server, startServer } from '../../support/servers/start-server.js';
import { listExports } from './exports.js';
import { expectProgramsToCompile, expectProgramToPass } from './program.js';

let postgres: Server;
beforeAll(async () => void (postgres = await startServer('postgres')), 120_000);
afterAll(() => postgres.stop());

describe.each(RELEASES)('the program written against release %s', (release) => {
  let released: Project;

  beforeAll(async () => {
    released = await Project.fromTarball(getTarballPath(release));
  });
  afterAll(() => released.remove());

  it('compiles and runs with that release', async () => {
    await expectProgramsToCompile([release], released);
    await expectProgramToPass(release, released, postgres.url);
  }, 120_000);

  it('uses every export that the programs of earlier releases do not use', async () => {
    const sources = await Promise.all(RELEASES.slice(0, RELEASES.indexOf(release) + 1).map(readProgramSource));
    const words = new Set(sources.join('\n').match(/\w+/g));
    const names = new Set(listExports(released).map(({ name }) => name));
    expect(names.size).toBeGreaterThan(120);
    expect([...names].filter((name) => !words.has(name))).toEqual([]);
  }, 120_000);
});

async function readProgramSource(release: Release): Promise<string> {
  const folder = getProgramFolder(release);
  const files = await readdir(folder);
  return (await Promise.all(files.map((file) => readFile(join(folder, file), 'utf8')))).join('\n');
}
