// .ci/rest.txt lists the specs that .ci/run leaves out by default.
import { readFileSync } from 'node:fs';
import { readMutants } from '../../scripts/support/mutants.ts';
import { listProjects, listSpecsOf } from '../../scripts/support/projects.ts';

const PREFIXES = readFileSync('.ci/rest.txt', 'utf8').match(/^[^#\n].*/gm) ?? [];
const SPECS = listSpecsOf([...listProjects('test:slow'), ...listProjects('test:faults')]);
const LEFT_OUT = SPECS.filter((spec) => PREFIXES.some((prefix) => spec.startsWith(prefix)));

describe('.ci/rest.txt', () => {
  it('has only lines that select a spec of test:slow or test:faults', () => {
    expect(PREFIXES.filter((prefix) => !SPECS.some((spec) => spec.startsWith(prefix)))).toEqual([]);
  });

  it("lists no mutant's test", () => {
    expect(readMutants().filter(({ spec }) => LEFT_OUT.includes(spec))).toEqual([]);
  });

  it("lists no backend's conformance", () => {
    expect(LEFT_OUT.filter((spec) => readFileSync(spec, 'utf8').includes('describeLockBackend'))).toEqual([]);
  });

  it.each([
    ['killed and paused holders', /\/harness\/|killed-|stopped-|paused-/],
    ['the last release and stored data', /\/(released|mixed-versions|stored-data)\//],
  ])('lists no spec of %s', (_, pattern) => {
    expect(SPECS.filter((spec) => pattern.test(spec))).not.toEqual([]);
    expect(LEFT_OUT.filter((spec) => pattern.test(spec))).toEqual([]);
  });
});
