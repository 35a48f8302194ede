// Compiles and runs each release's program with the current package, and checks that no export is missing.
import { pack } from '../../support/package/packed.js';
import { Project } from '../../support/package/project.js';
import { RELEASES, getTarballPath } from '../../support/package/releases.js';
import { type Server, startServer } from '../../support/servers/start-server.js';
import { type Export, listExports } from './exports.js';
import { expectProgramsToCompile, expectProgramToPass } from './program.js';

const format = ({ subpath, kind, name }: Export): string => `${subpath}: ${kind} ${name}`;

let postgres: Server;
beforeAll(async () => void (postgres = await startServer('postgres')), 120_000);
afterAll(() => postgres.stop());

describe('the current package', () => {
  let current: Project;
  let currentExports: Set<string>;

  // Packed, not linked: a linked package would not resolve the optional peers installed in the project.
  beforeAll(async () => {
    const packed = await pack();
    current = await Project.fromTarball(packed.tarball);
    await packed.remove();
    currentExports = new Set(listExports(current).map(format));
  }, 300_000);
  afterAll(() => current.remove());

  describe('compiles and runs the program written against', () => {
    beforeAll(() => expectProgramsToCompile(RELEASES, current), 120_000);

    it.each(RELEASES)('release %s', (release) => expectProgramToPass(release, current, postgres.url), 120_000);
  });

  it.each(RELEASES)(
    'has every export of release %s, under the same subpath',
    async (release) => {
      const released = await Project.fromTarball(getTarballPath(release));
      try {
        const expected = listExports(released).map(format);
        expect(expected.length).toBeGreaterThan(120);
        expect(expected.filter((name) => !currentExports.has(name))).toEqual([]);
      } finally {
        await released.remove();
      }
    },
    120_000,
  );
});
