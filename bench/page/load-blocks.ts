import { formatRatio, formatTable, formatValue } from '../support/format.js';
import { OTHER_BUILD } from '../support/other-build.js';
import { getCase, getMedian, getRatio, LOCKED } from './comparisons.js';
import { getLoadBenchmark, LIMIT, LOAD_BACKENDS, WAIT } from './load-comparisons.js';

const REDIS = 'redis-load-120';
const REDIS_LIBRARIES = ['Verrou', 'redis-semaphore'];

const ROWS = LOAD_BACKENDS.flatMap((backend) =>
  backend.rates.map((rate) => ({ ...backend, rate, benchmark: getLoadBenchmark(backend, rate) })),
);

const wait = (benchmark: string, name: string, metric = WAIT): string =>
  formatValue(Math.round(getMedian(benchmark, name, metric)));
const ratio = (benchmark: string, baseline: string): string =>
  formatRatio(getRatio({ benchmark, baseline, subject: LOCKED, metric: WAIT }));

function renderWaits(): string {
  const rows = ROWS.flatMap(({ benchmark, label, rate, peer, peerLabel }) => {
    const { variant } = getCase(benchmark, peer);
    const libraries = benchmark === REDIS ? REDIS_LIBRARIES.flatMap((name) => [`${name}, 1 ms`, `${name}, 10 ms`]) : [];
    return [
      [
        ...[`${label}, ${String(rate)}`, wait(benchmark, LOCKED, LIMIT), wait(benchmark, OTHER_BUILD)],
        `**${wait(benchmark, LOCKED)}**`,
        variant && benchmark !== REDIS ? `${peerLabel}, ${variant}` : peerLabel,
        ...[wait(benchmark, peer), ratio(benchmark, peer)],
      ],
      ...libraries.map((name) => ['', '', '', '', name, wait(benchmark, name), ratio(benchmark, name)]),
    ];
  });
  return formatTable(['backend, requests/s', 'limit', 'version 1.0.0', LOCKED, 'peer', 'its wait', 'ratio'], rows);
}

function renderMedians(metric: string): string {
  return formatTable(
    ['backend, requests/s', 'version 1.0.0', LOCKED, 'peer'],
    ROWS.map(({ benchmark, label, rate, peer }) => [
      `${label}, ${String(rate)}`,
      ...[OTHER_BUILD, LOCKED, peer].map((name) => formatValue(Number(getMedian(benchmark, name, metric).toFixed(1)))),
    ]),
  );
}

export function renderLoadBlocks(): Record<string, string> {
  return { waits: renderWaits(), medians: renderMedians('wait p50 ms'), handoffs: renderMedians('handoff p50 ms') };
}

/** The table of README.md. */
export function renderLoadHeadline(): string {
  const rows = ROWS.filter(({ rate }) => rate >= 60).map(({ benchmark, label, rate, peer, peerLabel }) => {
    const libraries = benchmark === REDIS ? REDIS_LIBRARIES.map((name) => `${name}: ${wait(REDIS, name)} ms`) : [];
    const hasFailed = getMedian(benchmark, peer, 'failed calls') > 0;
    const others = [...libraries, `${peerLabel}: ${hasFailed ? 'times out' : `${wait(benchmark, peer)} ms`}`];
    return [label, String(rate), `${wait(benchmark, LOCKED)} ms`, others.join('; ')];
  });
  return formatTable(['Backend', 'Requests per second', LOCKED, 'Other locks on that backend'], rows);
}
