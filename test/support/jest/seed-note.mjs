/** The start of the note that accompanies every failure. */
export const SEED_NOTE_PREFIX = 'To repeat this run of the spec, set ';

/**
 * Returns the note with the variables that select the same versions, rounds and random cases again.
 *
 * @param {number | undefined} seedInUse from rounds.ts. A spec that has not loaded that file does not depend on the seed.
 */
export function formatSeedNote(seedInUse) {
  const { LOCKED_ALL_ROUNDS, LOCKED_SEED, LOCKED_WITH } = process.env;
  const versions = LOCKED_WITH ? `LOCKED_WITH=${LOCKED_WITH} ` : '';
  const rounds = LOCKED_ALL_ROUNDS ? 'LOCKED_ALL_ROUNDS=1 ' : '';
  return `${SEED_NOTE_PREFIX}${versions}${rounds}LOCKED_SEED=${seedInUse ?? (LOCKED_SEED || 1)}`;
}
