import { defineHttpDemo } from '../harness/http-demo.js';
import { LIMIT_REPORT } from './report.js';

export const createLimitDemo = defineHttpDemo({
  name: 'limit',
  description:
    'Four processes call a partner API that allows five concurrent requests per account, first without and then with @Locked.',
  successCondition: 'with @Locked, the partner refused no request and all five permits were used',
  requests: [500, 100],
  report: LIMIT_REPORT,
  run: async (requests) => await (await import('./limit.js')).runLimitDemo(requests),
});
