import { defineHttpDemo } from '../harness/http-demo.js';
import { CACHE_REPORT } from './report.js';

export const createCacheDemo = defineHttpDemo({
  name: 'cache',
  description:
    'Sends many requests for an expired value to four processes that share a cache, first without and then with refresh().',
  successCondition: 'refresh() loaded the value only once per expiry',
  requests: [2_000, 500],
  database: 'the cache',
  report: CACHE_REPORT,
  run: async (requests) => await (await import('./stampede.js')).runStampede(requests),
});
