import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';

/** The program behind `npm start`. */
export const RUNNER = fileURLToPath(new URL('../../../dist/sample-app/main.js', import.meta.url));

/** A sale of some hundred buyers takes ten seconds; one that takes so long hangs. */
export const SALE_BOUND_MS = 150_000;

/** One run of the sale, as `--json` tells it. */
export interface SaleRun {
  readonly mode: 'locked' | 'unguarded' | 'unlocked';
  readonly sold: number;
  readonly left: number;
  readonly oversold: number;
  readonly duplicates: number;
  readonly killed?: number;
  readonly staleWrites?: readonly ('written' | 'refused')[];
  readonly refused: number;
  readonly errors: number;
  readonly elapsedMs: number;
}

export interface EndedSale {
  readonly code: unknown;
  readonly stdout: string;
  readonly stderr: string;
  /** @throws Error with all that it said, where it told no result */
  runs(): SaleRun[];
}

/** `npm start` as built, with `folder` for what is temporary, so that what it leaves behind is seen. */
export function flashSale(folder: string, args: readonly string[], timeout = SALE_BOUND_MS): Promise<EndedSale> {
  const env = { ...process.env, TMPDIR: folder, NODE_OPTIONS: '' };
  return new Promise((resolve) => {
    execFile(process.execPath, [RUNNER, ...args], { env, timeout }, (error, stdout, stderr) => {
      const runs = (): SaleRun[] => {
        const told = /^\{.*\}$/m.exec(stdout)?.[0];
        if (!told) throw new Error(`The sale told no result. It said:\n${stdout}${stderr}`);
        return (JSON.parse(told) as { runs: SaleRun[] }).runs;
      };
      resolve({ code: error ? error.code : 0, stdout, stderr, runs });
    });
  });
}
