// A program that follows the manual of the last release must keep working with the current package.
import { pack } from '../../support/package/packed.js';
import { Project } from '../../support/package/project.js';
import { RELEASE_TARBALL } from '../../support/package/release.js';
import { type Export, listExports } from './exports.js';
import { listDocumentedExports } from './manual.js';
import { expectProgramToPass } from './program.js';

const format = ({ subpath, kind, name }: Export): string => `${subpath}: ${kind} ${name}`;

describe('the current package', () => {
  let current: Project;
  let released: Project;

  // Packed, not linked: a linked package would not resolve the optional peers installed in the project.
  beforeAll(async () => {
    const packed = await pack();
    current = await Project.fromTarball(packed.tarball);
    await packed.remove();
    released = await Project.fromTarball(RELEASE_TARBALL);
  }, 300_000);
  afterAll(() => Promise.all([current.remove(), released.remove()]));

  it('compiles and runs the program of the last release', () => expectProgramToPass(current), 300_000);

  it('has every export that the manual of the last release names, under the same subpath', () => {
    const currentExports = new Set(listExports(current).map(format));
    const expected = listDocumentedExports(released).map(format);
    expect(expected.length).toBeGreaterThan(120);
    expect(expected.filter((name) => !currentExports.has(name))).toEqual([]);
  }, 120_000);
});
