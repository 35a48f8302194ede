/**
 * The timeouts that follow `operationTimeout`, as multiples of it.
 *
 * The core gives up on a request at 1. Its error has no cause, and leaves the outcome unknown. Each step of a request
 * therefore times out before the step that encloses it, so that the caller gets the most specific error.
 */
export const TIMEOUT_SHARES = {
  /** WAIT for the replicas. Ends before `redisReply`, so that missing replicas cause a replication error. */
  redisReplication: 0.5,
  /** Connecting. The rest of `redisReply` is left for the command. */
  redisConnect: 0.75,
  redisReply: 0.9,
  /** A quorum connects and then votes. Both together end before 1, so that the error names the silent servers. */
  quorumConnect: 0.15,
  quorumVotes: 0.8,

  /** Repeating the compare-and-swap of a shared holder. Ends before `sqlRetries`, with a busy result instead of an error. */
  sqlSharedJoin: 0.5,
  /** One statement or connection attempt, after which the driver drops the connection. Ends before `sqlRetries`. */
  sqlDriver: 0.85,
  sqlRetries: 0.9,

  /** Waiting for a connection. The rest is left for the requests. */
  zookeeperConnect: 0.5,

  /** By default slightly longer than Cassandra's write timeout of 2 s, so that the server can report a timeout itself. */
  cassandraDriver: 1.25,

  /** A graceful step of closing a backend. The core times out the whole `close`. */
  close: 0.5,
} as const;
