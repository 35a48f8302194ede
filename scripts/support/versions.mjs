// Reads the declarations in test/versions.mjs.
import { VERSIONS as DECLARED } from '../../test/versions.mjs';
import { ScriptError } from './script.mjs';

/** @type {Record<string, import('../../test/versions.mjs').Version>} */
export const VERSIONS = DECLARED;
export const VERSION_NAMES = Object.keys(VERSIONS);

/**
 * Returns the names of the versions that a run tests.
 *
 * @param {string} [selection] the value of `--with` or LOCKED_WITH
 * @throws ScriptError if a name is unknown, or needs a newer Node
 */
export function selectVersions(selection = '', nodeMajor = Number.parseInt(process.versions.node)) {
  const fitsNode = (name) => (VERSIONS[name].node ?? 0) <= nodeMajor;
  if (selection === 'all') return VERSION_NAMES.filter((name) => fitsNode(name) && !VERSIONS[name].packages);

  const named = selection.split(',').filter(Boolean);
  for (const name of named) {
    if (!VERSION_NAMES.includes(name)) {
      throw new ScriptError(`Unknown version "${name}". Use "all" alone, or any of: ${VERSION_NAMES.join(', ')}.`, 2);
    }
    const { title, node } = VERSIONS[name];
    if (!fitsNode(name)) throw new ScriptError(`${title} needs a newer Node. Use npm test -- --node ${node}.`, 2);
  }
  const replacedGroups = named.map((name) => VERSIONS[name].group);
  const isKept = ({ isDefault, group }) => isDefault && !replacedGroups.includes(group);
  return VERSION_NAMES.filter((name) => named.includes(name) || isKept(VERSIONS[name]));
}
