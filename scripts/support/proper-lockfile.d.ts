// The package has no types. These are the parts that the scripts use.
declare module 'proper-lockfile' {
  interface LockOptions {
    lockfilePath?: string;
    realpath?: boolean;
    stale?: number;
    retries?: { retries: number; factor?: number; minTimeout?: number };
  }

  const lockfile: { lock(path: string, options: LockOptions): Promise<() => Promise<void>> };
  export default lockfile;
}
