import { defineHttpDemo } from '../harness/http-demo.js';
import { SYNC_REPORT } from './report.js';

export const createSyncDemo = defineHttpDemo({
  name: 'sync',
  description: 'Four processes read a catalog while it is being rebuilt, first without and then with @Locked.',
  successCondition: 'with @Locked, no read was torn and reads ran concurrently',
  helpNote: 'A read is torn if it returns products from more than one rebuild.',
  requests: [2_000, 100],
  database: 'the catalog',
  report: SYNC_REPORT,
  run: async (requests) => await (await import('./sync.js')).runSyncDemo(requests),
});
