import { halfInQuickRun } from '../../support/rounds.js';
import { DEDICATED_BACKEND_NAMES, DEDICATED_BACKENDS } from '../../support/security/dedicated-backends.js';
import { tryAfterHandover } from './handed-over-permit.js';

it.each(halfInQuickRun(1, DEDICATED_BACKEND_NAMES))(
  '%s: a call with `wait: 0` answers promptly after a permit was handed over',
  async (name) => {
    const backend = await DEDICATED_BACKENDS[name]();
    try {
      expect(await tryAfterHandover(backend.url)).toEqual(['busy', 'granted']);
    } finally {
      await backend.stop();
    }
  },
  120_000,
);
