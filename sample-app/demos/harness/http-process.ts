import { Program } from './program.js';
import type { Way } from './report.js';
import { withPrograms } from './with-programs.js';

const PROCESSES = 4;

/** A process of a show that answers HTTP requests, on a port that is free. */
class WebProgram extends Program<string> {
  /** Where it answers; known when it is `ready`. */
  url = '';

  constructor(role: string, env: Record<string, string>) {
    super(role, { ...env, PORT: '0' });
    this.child.on('message', (told: { readonly url?: string } | string) => {
      if (typeof told === 'object' && told.url !== undefined) this.url = told.url;
    });
  }
}

/** Where a controller answers with the lock, and where without it. */
export function pathOf(way: Way, path: string): string {
  return way === 'locked' ? path : `/unlocked${path}`;
}

/** Does `work` while four processes of this role answer at `urls`, and ends them after it. */
export async function withWebPrograms<T>(
  role: string,
  env: Record<string, string>,
  work: (urls: readonly string[]) => Promise<T>,
): Promise<T> {
  const programs = Array.from({ length: PROCESSES }, () => new WebProgram(role, env));
  return await withPrograms(programs, () => work(programs.map(({ url }) => url)));
}
