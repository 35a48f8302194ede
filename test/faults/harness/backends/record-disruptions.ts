import type { Recorder } from '../history/recorder.js';
import type { RunningBackend } from './backend-kind.js';

/** Wraps a backend to record when each disruption happens. The checker needs these times to recognise known limits. */
export function recordDisruptions(backend: RunningBackend, recorder: Recorder): RunningBackend {
  const record = async <T>(
    description: string,
    action: () => Promise<T>,
    getDurationMs?: (result: T) => number | undefined,
  ): Promise<T> => {
    const from = performance.now();
    let ms: number | undefined;
    try {
      const result = await action();
      ms = getDurationMs?.(result);
      return result;
    } finally {
      recorder.add({ op: 'disruption', description, ms: ms ?? performance.now() - from });
    }
  };
  const { server } = backend;
  return {
    ...backend,
    server: server && {
      kill: () => record('kill', () => server.kill()),
      restart: (data) => record(`restart, data ${data}`, () => server.restart(data)),
      signal: (signal) => {
        server.signal(signal);
        recorder.add({ op: 'disruption', description: signal, ms: 0 });
      },
    },
    disrupt: (fault) =>
      record(
        fault,
        () => backend.disrupt(fault),
        ({ ms }) => ms,
      ),
  };
}
