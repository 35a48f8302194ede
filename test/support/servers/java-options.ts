/**
 * JVM options for a faster start, because specs run Java programs for only a few seconds. Benchmarks use the defaults.
 */
export const JAVA_OPTIONS: readonly string[] =
  process.env['JEST_WORKER_ID'] === undefined ? [] : ['-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC'];
