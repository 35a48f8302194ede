// Jest maps `nestjs-locked` to the sources. A spec therefore reaches `dist` only by its path, or through something that
// resolves modules itself: a process, a thread or a compiler. This module looks for those in the text of a spec and of
// everything that it imports. In doubt, the spec needs the build.
import { readSpecSources } from '../../../scripts/requirements/spec-sources.mjs';

const NAMES_BUILD_OR_NODE = /\bdist\b|\bexecPath\b|['"`](node|npm|npx)['"` ]/;
const LEAVES_JEST = /(from |\()['"](node:)?(child_process|worker_threads|cluster|execa|typescript)['"]/;
const COMPUTED_IMPORT = /\bimport\((?!\s*['"][^'"]+['"]\s*\))/;
/** These start only servers and a timer thread, which do not load the library. */
const STARTS_OTHER_PROGRAMS = /^test\/support\/(servers\/|brokers\/|timing\/stall-monitor\.js)/;

/** Returns whether any of the spec files may use `dist`. */
export function needsBuild(specs) {
  return readSpecSources(specs).some(({ name, text }) => {
    if (text === undefined || NAMES_BUILD_OR_NODE.test(text) || COMPUTED_IMPORT.test(text)) return true;
    return LEAVES_JEST.test(text) && !STARTS_OTHER_PROGRAMS.test(name);
  });
}
