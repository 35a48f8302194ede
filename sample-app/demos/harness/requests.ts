import autocannon from 'autocannon';
import { type Figures, showProgress } from './progress.js';

export interface Requests {
  /** Addresses of the processes that answer. Connections go to them in turns. */
  readonly urls: readonly string[];
  readonly amount: number;
  /** Browsers that are connected at the same time. */
  readonly connections?: number;
  readonly request: autocannon.Request;
  readonly onAnswer: (status: number, body: string) => void;
}

export interface Timing {
  readonly elapsedMs: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly rps: number;
}

/** Sends HTTP requests as browsers do: each connection sends the next one when it has its answer. */
export async function sendRequests({ urls, amount, connections = 250, request, onAnswer }: Requests): Promise<Timing> {
  let lastAnswer = 0;
  const started = performance.now();
  const { latency } = await autocannon({
    // It takes a list, too, which its types do not know.
    url: urls as unknown as string,
    amount,
    connections: Math.min(connections, amount),
    timeout: 60,
    bailout: connections,
    sampleInt: 50,
    requests: [
      {
        ...request,
        onResponse: (status, body) => {
          lastAnswer = performance.now();
          onAnswer(status, body);
        },
      },
    ],
  });
  const elapsedMs = Math.max(1, Math.round(lastAnswer - started));
  return { elapsedMs, p50Ms: latency.p50, p99Ms: latency.p99, rps: Math.round((amount * 1000) / elapsedMs) };
}

/** A process that has just started is slow: that is not to be measured. */
export async function warmUp(urls: readonly string[], path: string, amount: number): Promise<void> {
  await sendRequests({ urls, amount, connections: 20, request: { method: 'GET', path }, onAnswer: () => undefined });
}

/**
 * The same under a bar that shows how many are answered.
 *
 * @param format `{bar}`, and the names of the figures
 */
export async function showRequests(
  format: string,
  requests: Requests,
  figures: () => Omit<Figures, 'done'>,
): Promise<Timing> {
  let done = 0;
  const look = (): Figures => ({ ...figures(), done });
  const progress = showProgress(format, requests.amount, look(), look);
  const onAnswer = (status: number, body: string): void => {
    done++;
    requests.onAnswer(status, body);
  };
  try {
    return await sendRequests({ ...requests, onAnswer });
  } finally {
    await progress.stop();
  }
}
