/** The manual's text for each ID of the warning catalogue: a part of the message, and its cause and fix. */
export const DESCRIPTIONS: Record<string, [message: string, causeAndFix: string]> = {
  'cache-clear-deletes-locks': [
    'Calling clear() on the cache would delete held locks …',
    'Give the cache a `namespace`, or [use another database](../recipes/caches.md#keep-the-cache-apart-from-the-locks).',
  ],
  'cache-not-shared': [
    "Another process just loaded …, but the value is not in this process's cache",
    'Use a [shared cache](../recipes/caches.md#choose-a-cache). If two caches use the same keys, set a different `namespace` for each.',
  ],
  'cache-reserved-suffix': [
    'The cache key … ends with `#date`',
    'The key [names the timestamp of another value](../recipes/caches.md#choose-a-cache), so it is never cached. Validate the value at its end.',
  ],
  'cache-unusable-key': [
    'Every call loads the value of the cache key … without the cache',
    "The key [is too long, or has a control character or `undefined`](../recipes/caches.md#keys-with-a-clients-text). Use a hash of the client's text.",
  ],
  'copies-loaded': [
    'This process has loaded several copies of nestjs-locked',
    "One copy's `currentLease()` and `detached()` do not see the leases and transactions of another. [Install one copy](../integrations/bundlers.md#monorepos), and do not load both its ESM and its CommonJS build.",
  ],
  'fencing-guard-outside-transaction': [
    'guard() ran outside a transaction',
    'Begin a transaction, and run `execute` and your own queries on its client.',
  ],
  'fencing-nested-mongodb-transaction': [
    'A MongoDB fenced transaction was started inside another one',
    'Lock all keys in one call, and use one transaction.',
  ],
  'fencing-ambiguous-token': [
    'fencedUpdate() stores the token of one key',
    "Pass `currentLease(key)` with the record's key, or use a fenced transaction.",
  ],
  'fencing-query-after-commit': [
    'A query ran after its fenced transaction had committed',
    "The query [was not awaited](transaction-errors.md#queries-that-are-not-awaited), and ran without the fencing check. Add `await`, or use the application's client for work that follows the transaction.",
  ],
  'fencing-early-commit': [
    '… has committed a fenced transaction early',
    'Remove `commitTransaction()`, or use `DELETE` instead of `TRUNCATE`. Run another statement that commits implicitly outside the transaction, but under the lock.',
  ],
  'fencing-outside-write': [
    '… outside its fenced transaction',
    'Send all reads and writes through `currentTransaction()`. For an independent write, the message names what your client needs, such as `detached()`.',
  ],
  'fencing-handler-write': [
    '… shared its lease with an event handler that wrote',
    'Publish the event in `afterCommit()`, or make the write in the method.',
  ],
  'fencing-write-after-rollback': [
    '… left a task running that wrote although the transaction was rolled back',
    'Await every query, and run [the branches](nested-calls.md#parallel-branches) of a `Promise.all()` one after the other.',
  ],
  'fencing-call-after-rollback': [
    '… left a task running that called … after the rollback',
    'Run [the branches](nested-calls.md#parallel-branches) of a `Promise.all()` one after the other, or start independent work in `detached()`.',
  ],
  'fencing-refused-call': [
    '… made a call that was refused, because its transaction was already open',
    'Add the key to the outer method. Both keys need [the same `backend` and `namespace`](joined-methods.md#which-calls-join) everywhere they are locked. Make the call in [`afterCommit()`](joined-methods.md#aftercommit) only if the outer method should commit even when the call fails.',
  ],
  'fencing-overlapping-parts': [
    '… ran two nested transactions or joined methods at the same time',
    'Await them one after the other. One that makes no progress while another waits has the same ID.',
  ],
  'fencing-inner-lock': [
    '… wrote in its transaction under a lock that was taken after BEGIN',
    'Add the key to the method that begins the transaction, or call `once()` outside the transaction. Both keys need [the same `backend` and `namespace`](joined-methods.md#which-calls-join) everywhere they are locked.',
  ],
  'fencing-session-lock': [
    '… took a session lock (`pg_advisory_lock` or `GET_LOCK`) on a connection that has joined its transaction',
    '[Replace it](joined-methods.md#session-locks) with a key in all code that takes it, and add that key to the method that begins the transaction.',
  ],
  'fencing-old-snapshot': [
    '… locked a row in an inner transaction and then read without a lock',
    'On MySQL and MariaDB, [use READ COMMITTED](joined-methods.md#row-locks-on-mysql-and-mariadb), unless your code relies on gap locks.',
  ],
  'fencing-caller-transaction': [
    "… wrote on its caller's transaction or query runner, or on a connection or transaction from outside",
    '[Lock all keys on the method that begins the transaction](outer-transactions.md), with `transaction: true`.',
  ],
  'fencing-second-instance': [
    '… wrote through a second instance of its Prisma service',
    'Provide the service in one module. If the instance is for another database, register it too.',
  ],
  'fencing-parallel-flush': [
    '… used the EntityManager or its entities during the flush of a parallel branch',
    'Await the joined methods one after the other, and flush a changed collection before you query it.',
  ],
  'fencing-hook-change': [
    '… ran a flush with a hook that removed, persisted or changed an entity, and MikroORM has dropped that change',
    'Make the change in the method, or in a `beforeFlush` subscriber.',
  ],
  'fencing-handler-read': [
    '… started an event handler that read from the database',
    "The handler does not see its publisher's uncommitted writes. Publish the event in `afterCommit()`.",
  ],
  'fencing-commit-subscriber': [
    '… began a nested transaction on a data source with a commit subscriber',
    "It is a savepoint, so a subscriber that waits for its query runner's commit never fires. Call `afterCommit()` in the locked method instead.",
  ],
  'fencing-missing-internal': [
    'This version of … has no …, which fenced transactions rely on',
    'Upgrade this package, or use a [tested version](compatibility.md#database-clients).',
  ],
  'fencing-prisma-extension': [
    'A Prisma extension has started its own transaction',
    'Register the client [without that extension](../integrations/prisma.md#row-level-security).',
  ],
  'fencing-prisma-setting': [
    '… changed a setting in a nested $transaction()',
    '[Call `set_config()` in the method](../integrations/prisma.md#row-level-security).',
  ],
  'fencing-prisma-pool': [
    'Prisma 8 seems to use a pool of joinTransactions()',
    'After one dead connection, every query fails. Pass `pg: prismaPool(pool)`.',
  ],
  'fencing-unawaited-write': [
    '… failed while one of its writes was still running, or did not await a write of Prisma',
    'The write was rolled back, or is not fenced. Add `await`, or use `detached()` or `afterCommit()`.',
  ],
  'fencing-request-entity': [
    "An entity … in the request's EntityManager was changed during a fenced transaction",
    'Pass the ID, and load the entity inside the method.',
  ],
  'fencing-request-entity-overlap': [
    '… while locked calls of that request overlapped',
    'Harmless if the request itself has changed the entity. A method must load its own entities.',
  ],
  'fencing-request-manager-missing': [
    "… has no property with the request's EntityManager",
    'Unsafe if that manager has filters, because the transaction lacks them. Keep the manager in [an ordinary property](../integrations/mikro-orm.md#the-requests-manager).',
  ],
  'fencing-call-failed': [
    'Nobody has handled the error of …',
    'A query or a call that nobody awaits was refused, and has not run. The rest of the message names the fix.',
  ],
  'job-blocked': [
    'The job … lost its lock, because the event loop was blocked …',
    'Set `lease` to at least three times the longest synchronous step, or move that step to a worker thread.',
  ],
  'job-early': [
    'The job … was triggered … s early',
    "This machine's clock is more than 5 s ahead of the backend's clock. Correct the wrong clock. Beyond 5 minutes, this process skips the job.",
  ],
  'job-end-unrecorded': [
    '`shutdown.drain` ran out before the end of a finished job was recorded',
    'Check that the backend is reachable. The job can run again. If hundreds end at once, increase `shutdown.drain`, or `poolSize` on SQL.',
  ],
  'job-failed-after-pause': [
    'The job … failed after it was resumed',
    "Fix the cause of the error in the warning's details.",
  ],
  'job-given-up': [
    'The job … was given up for this tick',
    'Check whether the job hangs, crashes the process, or blocks the event loop beyond its `lease`. Then [run it now](jobs.md#run-a-job-now).',
  ],
  'job-in-transaction': [
    'once() was called inside a transaction, or … wrote in a transaction that began before its once()',
    'Call `once()` after the commit, or before the transaction begins, and give the task a transaction of its own.',
  ],
  'job-not-due': ['… was called directly and did not run', 'Use [`runJob()`](jobs.md#run-a-job-now).'],
  'job-plain-lock': [
    'These @Cron methods wait for their lock',
    "Set [`once: 'tick'`](../guides/cron-jobs.md#a-plain-lock-is-not-enough).",
  ],
  'job-shared-key': [
    'These jobs have several instances with the same key',
    'Provide the class once, or use a key function.',
  ],
  'job-time-zone': ['The job … has no `timeZone`', 'Each local time runs once, in the first zone. Set `timeZone`.'],
  'key-route-style': [
    'Key template … has :id, which is literal text',
    'Calls with different values share one lock. Write `orders/<id>` instead of `orders/:id`.',
  ],
  'key-unfilled-template': [
    'The lock key … looks like a template',
    'A key that is built in code has `<id>` or `${id}` as literal text. [Build the key with `formatKey`](keys.md#build-a-key-in-code).',
  ],
  'key-renamed-parameter': [
    'Key template … may lock the wrong argument',
    'Unsafe if a [bundler](../integrations/bundlers.md#bundling) has turned `(id, id2)` into `(id2, id22)`: `<id2>` then locks the first argument. Use the position, such as `<1>`, or `@LockKey()`.',
  ],
  'key-spelling': [
    '… has a UUID or an ObjectId with upper-case letters, or … is declared as a number',
    '[Convert the ID](keys.md#upper-case-ids). If running processes lock the other spelling, [stop them, or deploy in two steps](keys.md#change-the-spelling-of-a-key).',
  ],
  'key-escaped-and-unescaped': [
    'This process has locked both … and …',
    'A template or `formatKey` has escaped a value, and other code has not, so the two calls do not exclude each other. [Switch to `formatKey`](keys.md#switch-to-formatkey).',
  ],
  'key-reserved-suffix': [
    'The lock key … ends with `#claim`',
    'The key has a [reserved suffix](keys.md#reserved-suffixes). Validate the value at its end.',
  ],
  'key-missing-value': [
    'The lock key … contains `undefined`',
    'The key has `undefined`, `null`, `NaN`, `Invalid Date` or `[object Object]` in place of a value. Validate the value before you build the key.',
  ],
  'key-record-missing-value': [
    'The key … contains `undefined`, `NaN` or a placeholder',
    'The key has a [missing value](keys.md#missing-values). Validate the value, and build the key with `formatKey`.',
  ],
  'key-namespace-missing-value': [
    'The namespace … contains `undefined`',
    'Set the missing variable, and [change the namespace](../guides/environments.md#namespaces). `null` and `NaN` only warn.',
  ],
  'key-claim-and-lock': [
    'The key … is used for both a claim and a lock',
    'A [claim and a lease](../recipes/claims.md#claims-and-leases) do not exclude each other. Use only claims for this key, or give the lock another key.',
  ],
  'leader-failed': ['The leader callback for … failed', 'Fix or handle the error, whose stack is in `detail`.'],
  'leader-returned': ['The leader callback for … returned', 'Keep the callback running until `lease.signal` aborts.'],
  'leader-never-runs': ['… is a @Leader, but will never run', 'Import the module at startup, or call `locks.lead()`.'],
  'logger-failed': [
    'The logger failed to write the following warning',
    'Your logger threw an error or rejected. `detail` has the [line that it did not write](../operations/inspect-and-revoke.md#logs). Locking is not affected. Fix the logger.',
  ],
  'memory-deployed': [
    '… the memory backend does not lock across processes',
    '`NODE_ENV` has a value such as `staging`, or the process is a worker of a cluster. Use a shared backend, or set `singleProcess`.',
  ],
  'metrics-label-limit': [
    'The lock metrics have reached their limit of … labels',
    "Use a fixed [`label`](../operations/monitoring.md#labels) such as `'order:<id>'`, or raise `maxLabels`.",
  ],
  'metrics-global-registry': [
    'The lock metrics are in the global registry of …',
    'The process has loaded both `prom-client` and `@prometheus-io/client`. Set [`registry`](../operations/monitoring.md#prometheus) to the registry that you serve.',
  ],
  'metrics-no-provider': [
    'The lock metrics are not recorded',
    'OpenTelemetry had no working meter provider when the application started. Start the SDK with a metric reader first, or set `metrics: false`.',
  ],
  'module-lock-in-transaction': [
    '… acquires its lock inside a transaction, or read and then wrote in a transaction that began before the lock',
    '[Lock all keys on the method that begins the transaction](outer-transactions.md), with `transaction: true`, above any `@Transactional`. All keys need [the same `backend` and `namespace`](joined-methods.md#which-calls-join) everywhere they are locked.',
  ],
  'module-lock-beside-transaction': [
    '… inside a transaction',
    "A read lock, a permit, an event handler and `detached()` are not refused, but can miss that transaction's writes. Take a read lock or a permit around the transaction. Start a handler or a detached call in `afterCommit()`, with a transaction of its own.",
  ],
  'module-unfenced-host': [
    '… queries on `txHost.tx` … are neither fenced nor rolled back',
    'Register [`clsTransactions(txHost)`](../integrations/nestjs-cls.md). With TypeORM, remove `joinRepositories: false`.',
  ],
  'module-separate-memory': [
    'LockModule is imported more than once, each time with its own memory backend',
    'Import the module once, or allow the ID in each import.',
  ],
  'module-unlocked-override': [
    'These methods override a locked method',
    '[Repeat the decorator on the override](decorators.md#inheritance). If it may still reach a lock, this is only a warning.',
  ],
  'module-missing-internal': [
    'nestjs-locked relies on …',
    'Another package or Node has changed its internals. Return to its previous version, or upgrade this package. For a stream, this is only a warning.',
  ],
  'module-late-subscription': [
    'The Observable of … runs under a new lease',
    "Another caller may have held the key since the method's checks. [Subscribe once](decorators.md#a-promise-of-an-observable), as soon as the Promise resolves. To retry, call the method again.",
  ],
  'module-unfinished-result': [
    'The lock on … does not cover …',
    'The work [continues after the release](decorators.md#promises-observables-and-streams). Finish it before you return. If it needs no lock, create it outside the locked code.',
  ],
  'module-observable-argument': [
    'These locked methods receive an Observable',
    'They can miss values while they wait for the lock. [Collect the values first](decorators.md#an-observable-as-an-argument), and pass them to a locked method.',
  ],
  'module-reply-before-commit': [
    'These handlers have @Res() and `transaction`',
    'Move `@Locked` to a service method, and reply after that call. Or return the body instead of sending it.',
  ],
  'module-returned-handler': [
    'These ts-rest or oRPC handlers are not protected',
    'Put `@Locked` on a service method that the returned functions call.',
  ],
  'module-no-interceptors': ['These methods run without the lock of their @UseLock', 'Use `@Locked`.'],
  'module-options-cycle': [
    'LockModule cannot start',
    'Move the locking methods to a provider that the options do not depend on.',
  ],
  'module-batch-under-lock': [
    'Calls of … cannot share a run',
    'The callers of a method with `batch` hold other locks, so [each call runs alone](batch.md#which-calls-share-a-run). Call the method before or after the other lock.',
  ],
  'mongodb-no-ttl-index': [
    'The MongoDB collection … has no TTL index',
    '[Grant `createIndex`](../backends/mongodb.md#privileges-and-startup-checks), or run the command in the message.',
  ],
  'mongodb-sharded': [
    'This MongoDB cluster is sharded',
    "A `mongos` whose clock is ahead can grant a lock that is still held. [Keep the routers' clocks in sync](../backends/mongodb.md#sharded-clusters), and use fencing.",
  ],
  'redis-eviction': [
    'Redis may evict locks',
    'Set `maxmemory-policy` to `noeviction`, or [move the locks](../operations/maintenance.md#move-the-locks) to another server. ElastiCache Serverless has no such setting.',
  ],
  'redis-info-denied': ['The Redis user is not allowed to run INFO', 'Add `+info` to its ACL.'],
  'redis-even-quorum': [
    'A quorum of … Redis servers tolerates no more failures than …',
    'Use an odd number of servers.',
  ],
  'redis-sharding-proxy': [
    'Redis is behind a sharding proxy',
    '[Connect to one server](../backends/redis.md#sharding-proxies), or to a cluster.',
  ],
  'redis-clock': [
    "The Redis clock differs from this host's clock",
    'The clocks differ by more than 5 s. Check the time on both hosts.',
  ],
  'redis-check-failed': [
    'Redis has become available, but fails a startup check',
    'Fix the problem that the message names, or the next startup can fail.',
  ],
  'redis-restarted': [
    'Redis has restarted or failed over',
    'New locks wait for up to 10 s, or 1 s if the server has loaded an append-only file or was a replica.',
  ],
  'redis-missing-slots': [
    'The Redis cluster serves only … of 16384 slots',
    'Keys in the other slots cannot be locked. Check the nodes of the cluster.',
  ],
  'redis-subscribe-denied': [
    'The Redis user is not allowed to subscribe',
    'Waiters poll, so they get a released lock later. Grant the [required privileges](../../SECURITY.md).',
  ],
  'redis-keys-denied': [
    'The Redis user is not allowed to access the keys of a test lock',
    "Locks fail unless the user's patterns cover their keys. Add the patterns that the warning names.",
  ],
  'redis-commands-denied': [
    'The Redis user is not allowed to run …',
    'The user is restricted to a namespace, and lacks these commands. Grant the [required privileges](../../SECURITY.md).',
  ],
  'redis-setting-invalid': [
    'The Redis option … seems to be wrong',
    'Correct the host, port or `tls` that it names. Check its environment variable.',
  ],
  'redis-sentinel-unwatched': [
    'No Sentinel can be watched for failovers',
    '`SENTINEL FAILOVER` can give a key two holders. Make the Sentinels reachable, and grant the [required privileges](../../SECURITY.md#sentinel-privileges).',
  ],
  'reentrancy-unawaited-call': [
    '… the holder does not seem to await it',
    'If the holder [does wait](nested-calls.md#a-hidden-await), raise a compiler `target` below ES2017, replace a spy, or set `reentrant: true` on the call. Otherwise set `reentrant: false`.',
  ],
  'reentrancy-call-failed': [
    'Nobody has handled the error of …',
    'The [nested call](nested-calls.md) or the [listener](../integrations/local-events.md#how-long-emitasync-waits) has not run. Await it, or increase its `wait`. If it must run after its holder has thrown, set `reentrant: false`.',
  ],
  'reentrancy-listener-waits': [
    'In an event listener, … still waits for the lock',
    'If the publisher waits for the [listener](nested-calls.md#event-handlers), set `reentrant: true` on the listener, or publish after the release.',
  ],
  'reentrancy-lock-order': [
    'Two calls acquire the same two locks in opposite orders',
    'An event handler takes two keys in the opposite order of another call, which [can deadlock](keys.md#deadlock-detection) until a wait ends. Acquire both keys in one call, or always in the same order.',
  ],
  'sql-flush-log': ['innodb_flush_log_at_trx_commit is …', 'Change the setting to 1.'],
  'sql-renewal-batch-refused': [
    'The database refused a batch of lease renewals',
    'The process can [hold fewer keys](hot-keys.md#held-keys). Remove the cause that the message names, such as a trigger, a constraint or a proxy that rejects the statement.',
  ],
  'sql-no-notifications': [
    'PostgreSQL notifications do not arrive',
    'Waiters poll. The usual cause is a [pooler in transaction mode](../backends/sql/connections.md#pgbouncer-and-other-proxies). Set `listen` to a URL that connects directly to the server, or to `false`.',
  ],
  'sql-listen-failed': [
    'Cannot listen for notifications at the `listen` URL',
    'The server refused that connection, so waiters poll. Correct the URL, its credentials or its TLS settings.',
  ],
  'sql-error-after-commit': [
    'The database client failed after a fenced transaction had committed',
    'The data is written, and the call returns its result. A commit hook threw, or the connection was lost. `detail` has the error. Fix the hook, or check the connection.',
  ],
  'sql-notify-denied': [
    'The database role cannot call pg_notify',
    'Waiters poll. Some PostgreSQL-compatible servers do not have this function. Grant `EXECUTE` on `pg_notify`, or set `listen: false`.',
  ],
  'sql-txid-denied': [
    'The database role cannot call txid_current() or txid_status()',
    'Grant `EXECUTE` on both functions.',
  ],
  'sql-session-not-restored': [
    'A fenced transaction could not restore the session',
    'Writes on that MySQL or MariaDB connection may fail until it is closed. Reconnect the client. With Prisma, [turn off its `timeout`](../integrations/custom-clients.md#change-the-isolation-level).',
  ],
  'sql-query-timeout': ['The option `query_timeout` of pg is unsafe', 'Use `statement_timeout`.'],
  'sql-kysely-version': ['This version of Kysely is unsafe', '[Upgrade Kysely](compatibility.md#database-clients).'],
  'sql-postgres-js-version': ['Version 3 of the package `postgres` is unsafe', 'Upgrade to version 4, or use `pg`.'],
  'sql-prisma-engine': [
    'Prisma 6 with engineType = "client" loses a connection',
    'Each idle timeout makes the pool smaller, until all queries hang. Upgrade to Prisma 7, or use the default engine.',
  ],
  'sql-mikro-orm-version': [
    'This version of MikroORM ends the process',
    'It does not handle a connection that the server closes. Upgrade to MikroORM 7.2.5 or newer.',
  ],
  'sql-row-level-security': [
    'Row-level security is enabled on …',
    '[Add a policy](../backends/sql/tables.md#row-level-security).',
  ],
  'sql-replication-url': [
    'The locks are kept at the top-level `url` of the DataSource',
    'With `replication`, TypeORM ignores that `url`, so your data is in another database than the locks. Remove `url`, and [stop the old processes first](../operations/maintenance.md#move-the-locks).',
  ],
  'store-unavailable': [
    '… cannot use its lock backend and will keep retrying',
    'A leader election or a scheduled job is paused in this process. It retries every second, and warns once per outage. After ten such warnings in a minute, the rest are counted. See [The backend is down](../operations/runbook.md#the-backend-is-down).',
  ],
  'store-watch-failed': [
    'The lock backend … could not watch a key',
    'The `watch` method of a [compare-and-swap adapter](../backends/custom-backends.md#optional-members) failed. Locks work, but the waiter polls. Check the connection and the privileges.',
  ],
  'testing-endless-wait': [
    '… waits until the test calls fake.free()',
    'Free the key. For a job, use `fake.timeout()` instead of `fake.busy()`.',
  ],
  'zookeeper-session-timeout': [
    'ZooKeeper negotiated a session timeout of …',
    "The negotiated value decides how long the locks of a dead process remain. Set `session` between the servers' `minSessionTimeout` and `maxSessionTimeout`.",
  ],
  'zookeeper-hosts-in-chroot': [
    'The chroot of the ZooKeeper URL contains a comma',
    'Write the chroot once, after the last host, and stop the old processes first.',
  ],
};
