import { pack } from '../packed.js';
import { type Export, exportsOf } from './exports.js';
import { expectToWork } from './program.js';
import { Project } from './project.js';
import { RELEASES, tarballOf } from './releases.js';

const format = ({ subpath, kind, name }: Export): string => `${subpath}: ${kind} ${name}`;

describe('the present package', () => {
  let present: Project;
  let presentExports: Set<string>;

  // Packed, not linked: a linked package would not resolve the optional peers installed in the project.
  beforeAll(async () => {
    const packed = await pack();
    present = await Project.ofRelease(packed.tarball);
    await packed.remove();
    presentExports = new Set(exportsOf(present).map(format));
  }, 300_000);
  afterAll(() => present.remove());

  it.each(RELEASES)(
    'compiles and runs the program written against release %s',
    (release) => expectToWork(release, present),
    120_000,
  );

  it.each(RELEASES)(
    'has every export of release %s, under the same subpath',
    async (release) => {
      const released = await Project.ofRelease(tarballOf(release));
      try {
        const expected = exportsOf(released).map(format);
        expect(expected.length).toBeGreaterThan(120);
        expect(expected.filter((name) => !presentExports.has(name))).toEqual([]);
      } finally {
        await released.remove();
      }
    },
    120_000,
  );
});
