import { requestsShow } from '../harness/requests.show.js';
import { LIMIT_REPORT } from './report.js';

export const limitShow = requestsShow({
  name: 'limit',
  description:
    'Four processes use the API of a partner, who answers five requests at once for each account. First without and then with @Locked.',
  promise: 'with @Locked the partner refused nothing and answered five requests at once',
  requests: [500, 100],
  report: LIMIT_REPORT,
  run: async (requests) => await (await import('./limit.js')).limit(requests),
});
