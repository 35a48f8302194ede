import type { Recorder } from '../history/recorder.js';
import type { Store } from './store-kind.js';

/** A store of which it is written down when something was done to it: what is excused by that goes by the moment. */
export function witnessed(store: Store, recorder: Recorder): Store {
  const witness = async <T>(
    what: string,
    strike: () => Promise<T>,
    msOf?: (done: T) => number | undefined,
  ): Promise<T> => {
    const from = performance.now();
    let ms: number | undefined;
    try {
      const done = await strike();
      ms = msOf?.(done);
      return done;
    } finally {
      recorder.add({ op: 'strike', what, ms: ms ?? performance.now() - from });
    }
  };
  const { server } = store;
  return {
    ...store,
    server: server && {
      kill: () => witness('kill', () => server.kill()),
      restart: (data) => witness(`restart, data ${data}`, () => server.restart(data)),
      signal: (signal) => {
        server.signal(signal);
        recorder.add({ op: 'strike', what: signal, ms: 0 });
      },
    },
    trouble: (fault) =>
      witness(
        fault,
        () => store.trouble(fault),
        ({ ms }) => ms,
      ),
  };
}
