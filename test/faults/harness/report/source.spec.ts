import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { currentSource, findSource } from './source.js';

let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'nestjs-locked-source-'));
  mkdirSync(join(folder, 'lib'));
});
afterEach(() => rmSync(folder, { recursive: true, force: true }));

const git = (...args: string[]): string => execFileSync('git', args, { cwd: folder, encoding: 'utf8' });

function commit(file: string): void {
  writeFileSync(join(folder, file), '');
  git('init', '--quiet');
  git('add', file);
  git('-c', 'user.name=test', '-c', 'user.email=test@example.com', 'commit', '-m', file);
}

describe('the source of fault results', () => {
  it('names the commit, and identifies the library code independently of other files', () => {
    commit('lib/a.ts');
    const { lib } = currentSource(folder);
    commit('README.md');
    expect(currentSource(folder)).toMatchObject({ lib, commit: git('rev-parse', 'HEAD').slice(0, 7) });
    commit('lib/b.ts');
    expect(currentSource(folder).lib).not.toBe(lib);
  });

  it('is unknown without git or with uncommitted code, which only a report rejects', () => {
    const messages: string[] = [];
    expect(findSource((message) => messages.push(message), folder)).toBeUndefined();
    commit('lib/a.ts');
    writeFileSync(join(folder, 'lib/new.ts'), '');
    expect(findSource((message) => messages.push(message), folder)).toBeUndefined();
    expect(messages).toEqual([expect.stringContaining('needs a git commit'), expect.stringContaining('lib/new.ts')]);
    expect(() => currentSource(folder)).toThrow('Commit these changes first');
  });
});
