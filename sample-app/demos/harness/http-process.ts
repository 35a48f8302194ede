import { DemoProcess } from './demo-process.js';
import type { Variant } from './report.js';
import { withProcesses } from './with-processes.js';

const PROCESS_COUNT = 4;

/** A child process that serves HTTP on a free port. */
class HttpProcess extends DemoProcess {
  /** The base URL, available once `ready()` has resolved. */
  url = '';

  constructor(entry: string, env: Record<string, string>) {
    super(entry, { ...env, PORT: '0' });
    this.child.on('message', (message: { readonly url?: string } | string) => {
      if (typeof message === 'object' && message.url !== undefined) this.url = message.url;
    });
  }
}

/** Returns the route of a variant. The unsafe controllers are mounted under `/unlocked`. */
export function getVariantPath(variant: Variant, path: string): string {
  return variant === 'locked' ? path : `/unlocked${path}`;
}

/** Starts four processes of the entry, calls `work` with their URLs, and then stops them. */
export async function withHttpProcesses<T>(
  entry: string,
  env: Record<string, string>,
  work: (urls: readonly string[]) => Promise<T>,
): Promise<T> {
  const children = Array.from({ length: PROCESS_COUNT }, () => new HttpProcess(entry, env));
  return await withProcesses(children, () => work(children.map(({ url }) => url)));
}
