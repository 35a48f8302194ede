import { OTHER_BUILD } from '../support/other-build.js';
import { getMedian, LOCKED } from './comparisons.js';
import { getLoadBenchmark, LIMIT, LOAD_BACKENDS, type LoadBackend, WAIT } from './load-comparisons.js';

const RATES = [30, 60, 120];
/** The waits on the logarithmic axis, in ms. */
const TICKS = [1, 10, 100, 1000, 10_000];
const [WIDTH, LEFT, PANEL, GAP, TOP, BOTTOM] = [760, 70, 140, 34, 104, 324];

interface Series {
  readonly label: string;
  readonly style: string;
  getWait(benchmark: string, backend: LoadBackend): number;
}

const SERIES: readonly Series[] = [
  { label: LOCKED, style: 'stroke="#0969da" stroke-width="3"', getWait: (name) => getMedian(name, LOCKED, WAIT) },
  {
    label: 'version 1.0.0',
    style: 'stroke="#7db4ea" stroke-width="2" stroke-dasharray="6 3"',
    getWait: (name) => getMedian(name, OTHER_BUILD, WAIT),
  },
  {
    label: 'peer',
    style: 'stroke="#d9730d" stroke-width="2"',
    getWait: (name, { peer }) => getMedian(name, peer, WAIT),
  },
  {
    label: 'physical limit',
    style: 'stroke="#59636e" stroke-width="2" stroke-dasharray="2 3"',
    getWait: (name) => getMedian(name, LOCKED, LIMIT),
  },
];

const toY = (ms: number): number => Math.round(BOTTOM - (Math.log10(ms) / (TICKS.length - 1)) * (BOTTOM - TOP));

function renderPanel(backend: LoadBackend, index: number): string[] {
  const left = LEFT + index * (PANEL + GAP);
  const toX = (rate: number): number => left + (Math.log2(rate / 30) / 2) * PANEL;
  const text = (x: number, y: number, content: string, attributes = ''): string =>
    `<text x="${x}" y="${y}" text-anchor="middle"${attributes}>${content}</text>`;
  const lines = SERIES.toReversed().map((series) => {
    const points = RATES.map((rate) => `${toX(rate)},${toY(series.getWait(getLoadBenchmark(backend, rate), backend))}`);
    return `<polyline points="${points.join(' ')}" fill="none" ${series.style}/>`;
  });
  return [
    text(toX(60), TOP - 26, backend.label, ' font-weight="bold"'),
    text(toX(60), TOP - 10, `peer: ${backend.peerLabel.replaceAll('`', '')}`, ' font-size="12"'),
    ...TICKS.map((ms) => `<path d="M${left} ${toY(ms)}h${PANEL}" stroke="#d1d9e0"/>`),
    ...RATES.map((rate) => text(toX(rate), BOTTOM + 18, String(rate))),
    ...lines,
  ];
}

/** Draws the wait against the load, with one panel for each backend. The white background suits any theme. */
export function renderLoadChart(): string {
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${WIDTH}" height="${BOTTOM + 52}" font-family="sans-serif" font-size="13" fill="#1f2328">`,
    '<rect width="100%" height="100%" rx="6" fill="#fff"/>',
    '<text x="16" y="24" font-weight="bold">Wait for a busy key at the 99th percentile, in ms (less is better)</text>',
    ...SERIES.flatMap(({ label, style }, i) => [
      `<path d="M${16 + i * 150} 44h28" ${style}/>`,
      `<text x="${50 + i * 150}" y="48">${label}</text>`,
    ]),
    ...TICKS.map(
      (ms) => `<text x="${LEFT - 10}" y="${toY(ms) + 4}" text-anchor="end">${ms.toLocaleString('en')}</text>`,
    ),
    ...LOAD_BACKENDS.flatMap(renderPanel),
    `<text x="${(LEFT + WIDTH - 28) / 2}" y="${BOTTOM + 40}" text-anchor="middle">requests per second</text>`,
    '</svg>\n',
  ].join('\n');
}
