import { requestsShow } from '../harness/requests.show.js';
import { CACHE_REPORT } from './report.js';

export const cacheShow = requestsShow({
  name: 'cache',
  description:
    'Four processes share a cache. Many requests come when a value has expired, first without and then with refresh().',
  promise: 'with refresh() one process loaded the value each time it had expired',
  requests: [2_000, 500],
  database: 'the cache',
  report: CACHE_REPORT,
  run: async (requests) => await (await import('./expired-value.js')).expiredValue(requests),
});
