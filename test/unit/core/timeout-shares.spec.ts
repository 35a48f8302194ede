import { TIMEOUT_SHARES as SHARES } from '../../../lib/core/contract/timeout-shares.js';

/** The share after which the core gives up on a request. */
const CORE = 1;

describe('the shares of operationTimeout', () => {
  it.each([
    ['Redis reports missing replicas before a missing reply', SHARES.redisReplication, SHARES.redisReply],
    ['Redis reports a failed connection before a missing reply', SHARES.redisConnect, SHARES.redisReply],
    ['Redis reports a missing reply before the core does', SHARES.redisReply, CORE],
    ['a quorum connects and votes before the core gives up', SHARES.quorumConnect + SHARES.quorumVotes, CORE],
    ['a contended shared lock is busy before the SQL retries end', SHARES.sqlSharedJoin, SHARES.sqlRetries],
    ['the SQL driver drops a silent connection before the retries end', SHARES.sqlDriver, SHARES.sqlRetries],
    ['the SQL retries end before the core gives up', SHARES.sqlRetries, CORE],
    ['ZooKeeper reports a failed connection before the core gives up', SHARES.zookeeperConnect, CORE],
    ['a swap stops yielding to a rival before the core gives up', 2 * SHARES.compareAndSwapYield, CORE],
    ['a silent attempt is sent again before the core gives up', SHARES.compareAndSwapResend, CORE],
    ['a queue entry can outlast a refresh that times out', CORE, SHARES.compareAndSwapWaiterTtl],
    ['MongoDB reports that no server is usable before the core gives up', SHARES.mongodbServerSelection, CORE],
    ['MongoDB ends a blocked batch before its reply counts as missing', SHARES.mongodbBatch, SHARES.mongodbReply],
    ['MongoDB reports a missing reply before the core does', SHARES.mongodbReply, CORE],
    ["MongoDB's driver keeps a connection for as long as a request may wait", CORE, SHARES.mongodbDriver],
    ["MongoDB's startup checks outlast one connection attempt", SHARES.mongodbDriver, SHARES.mongodbPrepare],
    ['an attempt that used up the timeout is not repeated after a late grant', SHARES.lateGrantRetry, CORE],
    ['a call with `wait: 0` has time for its request after a pause', SHARES.backendPause, CORE],
    ["Cassandra's driver waits for longer than the server's default timeout", CORE, SHARES.cassandraDriver],
    ['a graceful step of closing ends before the core gives up', SHARES.close, CORE],
  ])('%s', (_rule, earlier, later) => {
    expect(earlier).toBeLessThan(later);
  });
});
