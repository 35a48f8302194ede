/**
 * The signals for `enableShutdownHooks()`. By default, NestJS also catches SIGSEGV, SIGBUS and other crash signals,
 * which makes a crash look like a graceful shutdown.
 */
export const SHUTDOWN_SIGNALS = ['SIGTERM', 'SIGINT'];
