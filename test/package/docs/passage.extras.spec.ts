import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { hasPassage } from '../../support/manual.js';

const folder = mkdtempSync(join(tmpdir(), 'locked-passage-'));
const page = join(folder, 'page.md');
const source = join(folder, 'source.ts');

writeFileSync(page, '# Limits\n\nA stream is\nnot covered.\n\n## Other\n\nA timer is not covered.\n');
writeFileSync(
  source,
  `// A stream is
// not covered.

/**
 * A listener is
 * not covered.
 */
export const message = 'A timer is not covered.';
`,
);

afterAll(() => rmSync(folder, { recursive: true }));

describe('hasPassage()', () => {
  it.each([
    ['a section of a page', { page, heading: 'Limits', phrase: 'A stream is not covered.' }],
    ['a header comment', { source, phrase: 'A stream is not covered.' }],
    ['TSDoc', { source, phrase: 'A listener is not covered.' }],
  ])('finds a phrase that is wrapped in %s', async (_, passage) => {
    expect(await hasPassage(passage)).toBe(true);
  });

  it.each([
    ['another section', { page, heading: 'Limits', phrase: 'A timer is not covered.' }],
    ['the code', { source, phrase: 'A timer is not covered.' }],
  ])('does not accept a phrase in %s', async (_, passage) => {
    expect(await hasPassage(passage)).toBe(false);
  });

  it('throws if the heading is missing', async () => {
    await expect(hasPassage({ page, heading: 'Rules', phrase: 'A stream' })).rejects.toThrow('has no heading "Rules"');
  });
});
