/** Java programs of specs run for some seconds only, and start quicker with these. Benches run the same programs at full speed. */
export const JAVA_OPTIONS: readonly string[] =
  process.env['JEST_WORKER_ID'] === undefined ? [] : ['-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC'];
