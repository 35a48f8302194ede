import { readdirSync, readFileSync } from 'node:fs';
import { readOwnVersion } from '../../../bench/page/environment.js';
import { PLAN } from '../../../bench/page/plan.js';
import { readResult, RESULTS_FOLDER } from '../../../bench/page/results.js';
import { renderFiles } from '../../../bench/page/write-page.js';

/** Removes the padding that the formatter adds to tables. */
const normalise = (text: string): string => text.replace(/ +/g, ' ').replace(/-{3,}/g, '---');

it('the pages and the chart match the raw results (regenerate them with `npm run bench -- --render`)', () => {
  for (const [file, text] of Object.entries(renderFiles()))
    expect(normalise(readFileSync(file, 'utf8'))).toBe(normalise(text));
});

it.each(PLAN)('the raw results of $name have all rounds', ({ name, rounds }) => {
  expect(readResult(name)?.rounds).toBeGreaterThanOrEqual(rounds);
});

it('no raw result is from an earlier minor version (measure again with `npm run bench -- --report`)', () => {
  const getMinorVersion = (version = ''): string => version.split('.').slice(0, 2).join('.');
  const current = getMinorVersion(readOwnVersion());

  const outdated = PLAN.filter(({ name }) => getMinorVersion(readResult(name)?.version) !== current);
  expect(outdated.map(({ name }) => name)).toEqual([]);
});

it('the page prints no ratio whose range includes 1', () => {
  const ranges = [...readFileSync('docs/reference/performance.md', 'utf8').matchAll(/× \(([\d.]+)–([\d.]+)\)/g)];
  const noisy = ranges.filter(([, min, max]) => Number(min) <= 1 && Number(max) >= 1);

  expect(ranges).not.toEqual([]);
  expect(noisy.map(([text]) => text)).toEqual([]);
});

it('only the planned benchmarks have raw results', () => {
  expect(readdirSync(RESULTS_FOLDER).sort()).toEqual(PLAN.map(({ name }) => `${name}.json`).sort());
});

it('README.md has the markers for the generated figures', () => {
  expect(readFileSync('README.md', 'utf8')).toMatch(/<!-- benchmark figures -->.*<!-- \/benchmark figures -->/s);
});
