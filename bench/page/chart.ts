import { formatRatio } from '../support/format.js';
import { getRatio, isSlower, type Scenario } from './comparisons.js';

const [WIDTH, LEFT, RIGHT, TOP, ROW] = [760, 290, 600, 56, 26];

/** Draws a bar from zero to each median ratio, with a line for its range. The white background suits any theme. */
export function renderChart(scenario: Scenario): string {
  const rows = scenario.comparisons.map((each) => ({ label: each.label, ratio: getRatio(each) }));
  const max = Math.max(1, ...rows.map(({ ratio }) => ratio.max));
  const x = (ratio: number): number => Math.round(LEFT + (ratio / max) * (RIGHT - LEFT));
  const bottom = TOP + rows.length * ROW;
  const title = `${scenario.title}, relative to each baseline (${scenario.better} is better)`;
  const bars = rows.flatMap(({ label, ratio }, i) => {
    const y = TOP + (i + 0.5) * ROW;
    const colour = isSlower(scenario, ratio) ? '#f0a860' : '#7db4ea';
    return [
      `<text x="${LEFT - 10}" y="${y + 4}" text-anchor="end">${label}</text>`,
      `<path d="M${LEFT} ${y}H${x(ratio.median)}" stroke="${colour}" stroke-width="16"/>`,
      `<path d="M${x(ratio.min)} ${y}H${x(ratio.max)}" stroke="#1f2328" stroke-width="2"/>`,
      `<text x="${RIGHT + 14}" y="${y + 4}">${formatRatio(ratio)}</text>`,
    ];
  });
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${WIDTH}" height="${bottom + 16}" font-family="sans-serif" font-size="13" fill="#1f2328">`,
    '<rect width="100%" height="100%" rx="6" fill="#fff"/>',
    `<text x="16" y="24" font-weight="bold">${title}</text>`,
    ...bars,
    `<path d="M${x(1)} ${TOP - 4}V${bottom}" stroke="#59636e" stroke-dasharray="3"/>`,
    `<text x="${x(1)}" y="${TOP - 9}" text-anchor="middle">1 ×</text>`,
    '</svg>\n',
  ].join('\n');
}
