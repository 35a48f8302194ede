import { SUITES } from '../../../scripts/support/suites.mjs';
import { readTestOptions, selectStages } from '../../../scripts/support/test-options.mjs';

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

describe('the selection of stages', () => {
  const select = (line: string) => selectStages(readTestOptions(line.split(' ')));

  it('takes the checks, the mutants and all Jest runs by default', () => {
    const runs = Object.entries(SUITES.all).map(([name, args]) => ({ name, args }));
    expect(select('--all')).toEqual([{ name: 'checks' }, { name: 'mutants' }, ...runs]);
  });

  it('keeps all stages if only the number of workers is set', () => {
    expect(select('--maxWorkers=2')).toEqual([
      { name: 'checks' },
      { name: 'specs', args: ['--maxWorkers=2', ...SUITES.default['specs']!] },
    ]);
  });

  it.each(['--faults --maxWorkers=3', '--all --maxWorkers=3', '--faults --stage timing -w 3'])(
    'keeps the timing stage serial for %s',
    (line) => {
      const args: string[] = select(line).find(({ name }) => name === 'timing')?.args;
      expect(args.filter((arg) => !arg.startsWith('--test'))).toEqual(['--maxWorkers=1']);
    },
  );

  const MATRIX = [
    '--testMatch=**/test/faults/harness/harness.spec.ts',
    expect.stringContaining('--testPathIgnorePatterns'),
  ];

  it.each([
    ['--all --stage mutants', 'mutants', undefined],
    ['--stage=checks --node=24', 'checks', undefined],
    ['--all --stage fault-matrix', 'fault-matrix', [...MATRIX, '--maxWorkers=1']],
    ['--all --stage fault-matrix -t redis', 'fault-matrix', ['-t', 'redis', ...MATRIX, '--maxWorkers=1']],
    ['--all --stage fault-matrix --maxWorkers=2', 'fault-matrix', ['--maxWorkers=2', ...MATRIX]],
    ['--all sqlite', 'specs', ['sqlite']],
  ])('takes one stage for %s', (line, name, args) => {
    expect(select(line)).toEqual([{ name, args }]);
  });

  it.each([
    ['--all --stage', /one of these names: checks, mutants, fault-matrix/],
    ['--stage mutants', /one of these names: checks, specs\./],
    ['--stage checks --stage specs', /only once/],
    ['--stage checks sqlite', /takes no arguments/],
  ])('rejects %s', (line, message) => {
    expect(() => select(line)).toThrow(message);
  });
});
