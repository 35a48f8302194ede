import { readTestOptions } from '../../../scripts/support/test-options.mjs';

describe('the arguments of npm test', () => {
  it.each([
    [[], { node: undefined, rest: [], all: false, areChosen: false, jestArgs: [] }],
    [['--all'], { node: undefined, rest: ['--all'], all: true, areChosen: false, jestArgs: [] }],
    [
      ['--node', '24', 'test/unit', '-t', 'x'],
      { node: '24', rest: ['test/unit', '-t', 'x'], all: false, areChosen: true, jestArgs: ['test/unit', '-t', 'x'] },
    ],
    [['--all', '--node', '26'], { node: '26', rest: ['--all'], all: true, areChosen: false, jestArgs: [] }],
  ])('%j', (args, options) => {
    expect(readTestOptions(args)).toEqual(options);
  });

  it.each([[['--node']], [['--node', 'latest']], [['--node', '../24']]])('%j is refused in words', (args) => {
    expect(() => readTestOptions(args)).toThrow(/--node needs a version, such as 24/);
  });
});
