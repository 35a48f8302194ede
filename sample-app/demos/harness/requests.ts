import autocannon from 'autocannon';
import { type Figures, startProgressBar } from './progress-bar.js';

export interface Requests {
  /** The base URLs of the processes. Connections are distributed among them round-robin. */
  readonly urls: readonly string[];
  readonly amount: number;
  /** The number of concurrent connections. */
  readonly connections?: number;
  readonly request: autocannon.Request;
  readonly onResponse: (status: number, body: string) => void;
}

export interface Timing {
  readonly elapsedMs: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly rps: number;
}

/** Sends HTTP requests. Each connection sends its next request when it has received a response. */
async function sendRequests({ urls, amount, connections = 250, request, onResponse }: Requests): Promise<Timing> {
  let lastResponseAt = 0;
  const startedAt = performance.now();
  const { latency } = await autocannon({
    // autocannon accepts an array of URLs, although its types do not.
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
          lastResponseAt = performance.now();
          onResponse(status, body);
        },
      },
    ],
  });
  const elapsedMs = Math.max(1, Math.round(lastResponseAt - startedAt));
  return { elapsedMs, p50Ms: latency.p50, p99Ms: latency.p99, rps: Math.round((amount * 1000) / elapsedMs) };
}

/** Sends unmeasured requests, because a process that has just started is slow. */
export async function warmUp(urls: readonly string[], path: string, amount: number): Promise<void> {
  await sendRequests({ urls, amount, connections: 20, request: { method: 'GET', path }, onResponse: () => undefined });
}

/**
 * Like `sendRequests()`, with a progress bar for the responses.
 *
 * @param format a template with `{bar}` and the names of the figures
 */
export async function sendRequestsWithProgress(
  format: string,
  requests: Requests,
  figures: () => Omit<Figures, 'done'>,
): Promise<Timing> {
  let done = 0;
  const readFigures = (): Figures => ({ ...figures(), done });
  const bar = startProgressBar(format, requests.amount, readFigures(), readFigures);

  const onResponse = (status: number, body: string): void => {
    done++;
    requests.onResponse(status, body);
  };

  try {
    return await sendRequests({ ...requests, onResponse });
  } finally {
    await bar.stop();
  }
}
