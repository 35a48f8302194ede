import { readdirSync, readFileSync } from 'node:fs';
import { PLAN } from '../../../bench/page/plan.js';
import { readResult, RESULTS_FOLDER } from '../../../bench/page/results.js';
import { renderFiles } from '../../../bench/page/write-page.js';

/** Removes the padding that the formatter adds to tables. */
const normalise = (text: string): string => text.replace(/ +/g, ' ').replace(/-{3,}/g, '---');

it('the pages and the chart match the raw results (regenerate them with `npm run bench -- --render`)', () => {
  for (const [file, text] of Object.entries(renderFiles()))
    expect(normalise(readFileSync(file, 'utf8'))).toBe(normalise(text));
});

it.each(PLAN)('the raw results of $name have all runs and rounds', ({ name, runs, rounds }) => {
  expect(readResult(name)).toMatchObject({ runs, rounds });
});

it('only the planned benchmarks have raw results', () => {
  expect(readdirSync(RESULTS_FOLDER).sort()).toEqual(PLAN.map(({ name }) => `${name}.json`).sort());
});

it('README.md has the markers for the generated figures', () => {
  expect(readFileSync('README.md', 'utf8')).toMatch(/<!-- benchmark figures -->.*<!-- \/benchmark figures -->/s);
});
