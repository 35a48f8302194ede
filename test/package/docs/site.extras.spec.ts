import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { findDeadSiteLinks } from '../../../scripts/support/site-links.ts';
import { IS_FULL_RUN } from '../../support/rounds.js';
import { describeSiteInBrowser } from './site-in-browser.js';

describe('the site that `npm run docs:build` builds below a path', () => {
  beforeAll(() => execa('npm', ['run', 'docs:build'], { env: { DOCS_BASE: '/manual/' } }), 600_000);

  it('has the pages that llms.txt lists', () => {
    const listed = [...readFileSync('.tmp/site/llms.txt', 'utf8').matchAll(/\]\(\/manual\/(.+)\)/g)];
    const paths = listed.map(([, path = '']) => path);
    expect(paths).toContain('docs/guides/quick-start.md');
    for (const path of paths) expect(readFileSync(join('.tmp/site', path), 'utf8')).toBe(readFileSync(path, 'utf8'));
  });

  // These tests install Chromium. In a spec file of their own, they would need a second build in the same folders.
  if (IS_FULL_RUN) describeSiteInBrowser('.tmp/site', '/manual/');
});

it('finds the dead links, anchors and images of a site', () => {
  const folder = mkdtempSync(join(tmpdir(), 'site-'));
  const alive = ['#top', '../index.html#über', '/manual/', '/manual/guides/a.html#top', 'https://example.com/gone'];
  const dead = ['#gone', 'gone.html', '../index.html#top', '/index.html'];
  const links = [...alive, ...dead].map((link) => `<a class="link" href="${link}">text</a>`);
  try {
    mkdirSync(join(folder, 'guides'));
    writeFileSync(join(folder, 'index.html'), '<h1 id="über">Home</h1>');
    writeFileSync(join(folder, 'guides/a.html'), `<h1 id="top">A</h1>${links.join('')}<img src="gone.png">`);
    expect(findDeadSiteLinks(folder, '/manual/')).toEqual(
      [...dead, 'gone.png'].map((link) => `guides/a.html: ${link}`),
    );
  } finally {
    rmSync(folder, { recursive: true });
  }
});
