import Sequencer from '@jest/test-sequencer';

/** Folders whose specs start many processes and servers. */
const LONG = [
  'faults/harness',
  'e2e',
  'integration/security',
  'faults',
  'integration/backends',
  'package',
  'integration',
];

/**
 * The longest specs first, so that none of them is still at work when all others are done. Jest knows how long each one took
 * last time; in a fresh clone their folders have to tell.
 */
export default class LongSpecsFirst extends Sequencer {
  sort(tests) {
    return super.sort(tests).toSorted((a, b) => rankOf(a) - rankOf(b));
  }
}

function rankOf({ path, duration }) {
  if (duration !== undefined) return LONG.length + 1;
  const rank = LONG.findIndex((folder) => path.includes(`/test/${folder}/`));
  return rank < 0 ? LONG.length : rank;
}
