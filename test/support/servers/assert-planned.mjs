/**
 * Fails a test that uses something that its run did not plan to install, even if this machine has it. Otherwise, only a
 * fresh machine would reveal the gap. Does nothing outside Jest, whose global setup sets `LOCKED_PLANNED`.
 *
 * @param {readonly string[]} names Debian packages, or names of requirements
 */
export function assertPlanned(names, env = process.env) {
  const planned = env.LOCKED_PLANNED?.split(',');
  const unplanned = planned ? names.filter((name) => !planned.includes(name)) : [];
  if (unplanned.length === 0) return;
  throw new Error(
    `This test uses ${unplanned.join(', ')}, which a fresh machine would not install before the specs. ` +
      'Add or extend its rule in scripts/requirements/rules.mjs.',
  );
}
