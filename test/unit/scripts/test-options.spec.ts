import { readTestOptions } from '../../../scripts/support/test-options.mjs';

describe('the arguments of npm test', () => {
  it.each([
    [[], { node: undefined, rest: [], suite: 'default', filtersByName: false, jestArgs: [] }],
    [['--slow'], { node: undefined, rest: ['--slow'], suite: 'slow', filtersByName: false, jestArgs: [] }],
    [['--faults'], { node: undefined, rest: ['--faults'], suite: 'faults', filtersByName: false, jestArgs: [] }],
    [['--all'], { node: undefined, rest: ['--all'], suite: 'all', filtersByName: false, jestArgs: [] }],
    [
      ['--node', '24', 'test/unit', '-t', 'x'],
      {
        node: '24',
        rest: ['test/unit', '-t', 'x'],
        suite: 'default',
        filtersByName: true,
        jestArgs: ['test/unit', '-t', 'x'],
      },
    ],
    [['--all', '--node', '26'], { node: '26', rest: ['--all'], suite: 'all', filtersByName: false, jestArgs: [] }],
  ])('parses %j', (args, options) => {
    expect(readTestOptions(args)).toEqual(options);
  });

  it.each([[['--node']], [['--node', 'latest']], [['--node', '../24']]])('rejects %j with an explanation', (args) => {
    expect(() => readTestOptions(args)).toThrow(/--node needs a version, such as 24/);
  });
});
