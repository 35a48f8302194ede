import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { currentSource, findSource, hashMeasuredCode } from './source.js';

let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'nestjs-locked-source-'));
  mkdirSync(join(folder, 'lib'));
  writeFileSync(join(folder, 'package.json'), '{ "version": "1.2.3" }');
});
afterEach(() => rmSync(folder, { recursive: true, force: true }));

const git = (...args: string[]): string => execFileSync('git', args, { cwd: folder, encoding: 'utf8' });

function commit(files: Record<string, string>): void {
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), text);
  }
  git('init', '--quiet');
  git('add', '.');
  git('-c', 'user.name=test', '-c', 'user.email=test@example.com', 'commit', '-m', 'Change');
}

describe('the source of fault results', () => {
  it('names the commit, and changes only with the library code that the harness runs', () => {
    commit({
      'test/faults/harness/main.ts': "import '../../../lib/b.js';",
      'lib/a.ts': '// größe',
      'lib/b.ts': "import './c.js';",
      'lib/c.ts': '1',
    });
    const first = currentSource(folder);
    commit({ 'README.md': '', 'lib/a.ts': '' });
    expect(currentSource(folder)).toMatchObject({ lib: first.lib, commit: git('rev-parse', 'HEAD').slice(0, 7) });
    commit({ 'lib/c.ts': '2' });
    expect(currentSource(folder).lib).not.toBe(first.lib);
    expect(hashMeasuredCode(first.commit, folder)).toBe(first.lib);
  });

  it('names the version of the package, which must be committed', () => {
    commit({ 'lib/a.ts': '' });
    expect(currentSource(folder).version).toBe('1.2.3');
    writeFileSync(join(folder, 'package.json'), '{ "version": "1.3.0" }');
    expect(() => currentSource(folder)).toThrow(/Commit these changes first.*package\.json/s);
  });

  it('is unknown without git or with uncommitted code, which only a report rejects', () => {
    const messages: string[] = [];
    expect(findSource((message) => messages.push(message), folder)).toBeUndefined();
    commit({ 'lib/a.ts': '' });
    writeFileSync(join(folder, 'lib/new.ts'), '');
    expect(findSource((message) => messages.push(message), folder)).toBeUndefined();
    expect(messages).toEqual([expect.stringContaining('needs a git commit'), expect.stringContaining('lib/new.ts')]);
    expect(() => currentSource(folder)).toThrow('Commit these changes first');
  });
});
