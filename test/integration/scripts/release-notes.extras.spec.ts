import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { runNode } from '../../support/processes/run-node.js';

const cwd = mkdtempSync(join(tmpdir(), 'nestjs-locked-release-'));
afterAll(() => rmSync(cwd, { recursive: true }));

const FILES = 'https://example.com/a/b/blob/v2.0.0';
const NOTES = `- [Jobs](${FILES}/docs/jobs.md), [steps](${FILES}/CHANGELOG.md#upgrade-steps)

Before you upgrade, [check your data](${FILES}/docs/internals/storage-formats.md#check-your-data). If you skip a release, the [changelog](${FILES}/CHANGELOG.md) says where to find its steps.`;

it.each([
  ['v2.0.0', '2.0.0 (2027-02-01)', 0, NOTES],
  ['v2.0.1', '2.0.0', 1, 'The tag is v2.0.1, but package.json has version 2.0.0.'],
  ['v2.0.0', 'Unreleased', 1, 'The first section of CHANGELOG.md is "Unreleased", but it must be "2.0.0".'],
])('with the tag %s and the section %s, release-notes.mjs exits with %i', async (tag, heading, code, text) => {
  writeFileSync(join(cwd, 'package.json'), '{ "version": "2.0.0" }');
  writeFileSync(
    join(cwd, 'CHANGELOG.md'),
    `# Log\n## ${heading}\n- [Jobs](docs/jobs.md), [steps](#upgrade-steps)\n## 1.0.0\nOld`,
  );
  const env = { GITHUB_SERVER_URL: 'https://example.com', GITHUB_REPOSITORY: 'a/b' };
  const result = await runNode([resolve('scripts/release-notes.ts'), tag], { cwd, env });
  expect(result).toMatchObject({ code, output: `${text}\n` });
});
