/**
 * Fails a test that uses something that its project does not declare, even if this machine has it. Otherwise, only a
 * fresh machine would reveal the gap. Does nothing outside Jest, whose environment sets `LOCKED_DECLARED`.
 *
 * @param {readonly string[]} names Debian packages, names of requirements, or results of `toServerName()`
 */
export function assertDeclared(names, env = process.env) {
  const undeclared = names.filter((name) => !isDeclared([name], env));
  if (undeclared.length === 0) return;
  throw new Error(
    `This test uses ${undeclared.join(', ')}, which its project does not declare. Give the spec the tag of another ` +
      'project, as in orders.slow.spec.ts, or extend the project in test/projects.mjs.',
  );
}

/**
 * Whether `assertDeclared()` accepts these names.
 *
 * @param {readonly string[]} names
 */
export function isDeclared(names, env = process.env) {
  const declared = env.LOCKED_DECLARED?.split(',');
  return !declared || names.every((name) => declared.includes(name));
}

/** Names a server that a spec only connects to. Declaring it does not allow the spec to control a local program. */
export const toServerName = (name) => `a ${name} server`;
