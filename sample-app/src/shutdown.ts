/** How long running work may take after SIGTERM. It equals the `maxHold` of a payment. */
export const SHUTDOWN_TIMEOUT_MS = 30_000;

/** Without these options, the transport closes at once, and a buyer who is paying gets an error for a paid order. */
export const GRACEFUL_SHUTDOWN = { gracefulShutdown: true, gracePeriod: SHUTDOWN_TIMEOUT_MS };
