import { requestsShow } from '../harness/requests.show.js';
import { SYNC_REPORT } from './report.js';

export const syncShow = requestsShow({
  name: 'sync',
  description: 'Four processes read a catalog while it is being rebuilt, first without and then with @Locked.',
  promise: 'with @Locked no read was torn and readers read together',
  remark: 'A read is torn when it gets products of more than one rebuild.',
  requests: [2_000, 100],
  database: 'the catalog',
  report: SYNC_REPORT,
  run: async (requests) => await (await import('./sync.js')).sync(requests),
});
