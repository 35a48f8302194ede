import { ServerInfo } from '../../../../lib/backends/redis/protocol/server-info.js';

it.each([
  ['the run_id of Redis', 'run_id:run\r\nrole:master\r\nmaster_replid:history\r\n', 'run'],
  ['the replication ID of a master without a run_id', 'role:master\r\nmaster_replid:history\r\n', 'history'],
  ["not that of a replica, which is its master's", 'role:replica\r\nmaster_replid:history\r\n', ''],
])('a server is identified by %s', (_, text, runId) => {
  expect(new ServerInfo(text).runId).toBe(runId);
});
