// Runs .ci/run with an imitation of npm, which reports one test for each command.
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join, resolve } from 'node:path';

const FAKE_NPM = `#!/bin/sh
echo "npm $*"
[ "$*" != "$FAILING_COMMAND" ] || exit 1
echo '[{ "passed": 1, "failed": 0, "problems": [], "retries": [] }]' > "$LOCKED_OUTCOME_FILE"
`;

let folder: string;
beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), 'nestjs-locked-ci-'));
  writeFileSync(join(folder, 'npm'), FAKE_NPM, { mode: 0o755 });
});
afterAll(() => rmSync(folder, { recursive: true }));

function run(stages: readonly string[], failingCommand = '') {
  const env = { ...process.env, PATH: `${folder}${delimiter}${process.env['PATH']}`, FAILING_COMMAND: failingCommand };
  const { status, stdout, stderr } = spawnSync(resolve('.ci/run'), stages, { env, encoding: 'utf8' });
  const lines = stdout.trimEnd().split('\n');
  return { status, stdout, stderr, commands: lines.filter((line) => line.startsWith('npm ')), total: lines.at(-1) };
}

describe('.ci/run', () => {
  it('runs every default stage, and prints its time', () => {
    const result = run([]);
    expect(result).toMatchObject({ status: 0, total: '12 passed, 0 failed' });
    expect(result.stdout.match(/^\S+ +\d+ min \d\d s {2}passed$/gm)).toHaveLength(12);
  });

  it('runs only the named stages', () => {
    expect(run(['check', 'test'])).toMatchObject({ status: 0, commands: ['npm run check', 'npm test'] });
  });

  it('stops if the static checks fail', () => {
    expect(run([], 'run check')).toMatchObject({ status: 1, commands: ['npm run check'], total: '0 passed, 1 failed' });
  });

  it('continues after another stage has failed', () => {
    expect(run([], 'test')).toMatchObject({ status: 1, total: '11 passed, 1 failed' });
  });

  it.each(['fault', '', 'check test', '*'])('refuses the name %j before it runs anything', (name) => {
    const stderr = expect.stringContaining('Use any of: check test');
    expect(run(['check', name])).toMatchObject({ status: 2, commands: [], stderr });
  });
});
