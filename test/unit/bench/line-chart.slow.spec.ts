import { renderLineChart } from '../../../bench/page/line-chart.js';

const render = (lines: number[][]): string =>
  renderLineChart({
    title: 'Sales',
    xTitle: 'buyers',
    xs: [4, 200],
    lines: lines.map((values, i) => ({ label: `line ${i}`, values, colour: 'blue' })),
    format: String,
  });

const findAll = (svg: string, pattern: RegExp): number[] => [...svg.matchAll(pattern)].map(([, text]) => Number(text));

it.each([
  ['at typical values', [70, 85, 240, 450, 3_000, 6_000]],
  ['close together at the bottom', [50, 50, 51, 52, 53, 6_000]],
  ['close together at the top', [70, 4_990, 4_991, 4_992, 4_993, 4_999]],
  ['at the same value', [100, 100, 100, 100, 100, 100]],
])('labels lines that end %s in order, apart and beside the plot', (_, ends) => {
  const svg = render(ends.map((end) => [100, end]));
  const grid = findAll(svg, /,(\d+)"[^>]*class="grid"/g);
  const labels = findAll(svg, / y="(\d+)">line/g);
  const fontSize = 14;

  expect(findAll(svg, />line \d: (\d+)</g)).toEqual(ends.toReversed());
  for (const [i, y] of labels.slice(1).entries()) expect(y - (labels[i] ?? NaN)).toBeGreaterThan(fontSize);
  for (const y of [...labels, ...findAll(svg, / cy="(.*?)"/g)]) {
    expect(y).toBeGreaterThanOrEqual(Math.min(...grid));
    expect(y).toBeLessThan(Math.max(...grid) + fontSize / 2);
  }
});

it('draws a value at the height of its tick, and equal ratios at equal distances', () => {
  const svg = render([
    [10, 100],
    [1_000, 10],
  ]);
  const [ten = NaN, hundred = NaN, thousand = NaN] = findAll(svg, / cy="(\d+)"/g);
  expect(svg).toContain(`y="${hundred + 5}" text-anchor="end">100<`);
  expect(Math.abs(ten - hundred - (hundred - thousand))).toBeLessThanOrEqual(1);
  expect(thousand).toBeLessThan(ten);
});

it.each([0, NaN])('refuses the value %d', (value) => {
  expect(() => render([[100, value]])).toThrow('cannot show "line 0"');
});
