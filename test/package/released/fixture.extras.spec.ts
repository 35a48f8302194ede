// Checks the fixture itself. api.spec.ts runs the same program with the current package.
import { readFileSync } from 'node:fs';
import { Project } from '../../support/package/project.js';
import { RELEASE_TARBALL } from '../../support/package/release.js';
import { listDocumentedExports } from './manual.js';
import { expectProgramToPass, listProgramFiles } from './program.js';

const NAMED_IMPORTS = /import (?:type )?\{([^}]*)\} from 'nestjs-locked[^']*'/g;

describe('the program of the last release', () => {
  const source = listProgramFiles()
    .map((file) => readFileSync(file, 'utf8'))
    .join('\n');
  let released: Project;

  beforeAll(async () => void (released = await Project.fromTarball(RELEASE_TARBALL)));
  afterAll(() => released.remove());

  it('compiles and runs with that release', () => expectProgramToPass(released), 300_000);

  it('uses every function and class that the manual names', () => {
    const words = new Set(source.match(/\w+/g));
    const values = listDocumentedExports(released).filter(({ kind }) => kind === 'value');
    expect(values.length).toBeGreaterThan(100);
    expect(values.filter(({ name }) => !words.has(name))).toEqual([]);
  }, 120_000);

  it('imports only what the manual names', () => {
    const documented = new Set(listDocumentedExports(released).map(({ name }) => name));
    const imported = [...source.matchAll(NAMED_IMPORTS)].flatMap(
      ([, names = '']) => names.replace(/\btype |\bas \w+/g, '').match(/\w+/g) ?? [],
    );
    expect(imported.length).toBeGreaterThan(100);
    expect(imported.filter((name) => !documented.has(name))).toEqual([]);
  }, 120_000);
});
