import {
  planJestRuns,
  readTestOptions,
  selectProjects,
  splitIntoParts,
} from '../../../scripts/support/test-options.ts';

const read = (line: string) => readTestOptions(line.split(' ').filter(Boolean), {});

describe('the arguments of npm test', () => {
  it.each([
    ['', { command: 'test', selectsSpecs: false, filtersByName: false, jestArgs: [] }],
    ['--slow', { command: 'test:slow', jestArgs: [] }],
    ['--faults -w 3', { command: 'test:faults', selectsSpecs: false, jestArgs: ['-w', '3'] }],
    ['--all --project=timing', { command: 'test:all', project: 'timing', jestArgs: [] }],
    ['test/unit -t x', { selectsSpecs: true, filtersByName: true, jestArgs: ['test/unit', '-t', 'x'] }],
    ['--all', { command: 'test:all', selection: 'all', jestArgs: [] }],
    ['--all --backend sqlite', { selection: '' }],
    ['--all --with prisma-6', { selection: 'prisma-6', selectsSpecs: false }],
    ['--only mikro-orm-6 --with postgres', { selection: 'mikro-orm-6,postgres', filtersByName: true }],
    ['--only nestjs-11 http', { selection: 'nestjs-11', jestArgs: ['http'] }],
    ['--coverage', { selection: '', selectsSpecs: false, jestArgs: ['--coverage'] }],
  ])('parses "%s"', (line, options) => {
    expect(read(line)).toMatchObject(options);
  });

  it.each([
    ['--project', /one of these names: main\./],
    ['--slow --project main', /one of these names: slow, package\./],
    ['--project main --project slow', /only once/],
    ['--with', /--with needs a version/],
    ['--only postgres', /--only needs one of these names: nestjs-12\.7, nestjs-11, /],
    ['--all --backend zookeper', /--backend needs one of these names: redis, postgres, /],
    ['--all --backend', /--backend needs one of these names/],
    ['--backend redis', /--backend needs a full run/],
    ['--all --backend redis --project timing', /--backend selects its own specs/],
    ['--all --backend redis --only nestjs-11', /--backend selects its own specs/],
    ['--all --backend redis sqlite', /--backend selects its own specs/],
  ])('rejects "%s" with an explanation', (line, message) => {
    expect(() => read(line)).toThrow(message);
  });
});

describe('the Jest runs of a command', () => {
  function plan(line: string): string[] {
    const runs = splitIntoParts(read(line)).flatMap((part) => planJestRuns(selectProjects(part), part));
    return runs.map(({ args, projects }) => [...args, 'in', ...projects].join(' '));
  }

  it.each([
    ['--slow --maxWorkers=2', ['--maxWorkers=2 in slow package']],
    ['--slow knex', ['knex in slow package']],
    ['--project main', ['in main']],
    ['--faults --project harness', ['in harness']],
    ['--all --project harness -t redis', ['-t redis --maxWorkers=1 in harness']],
    ['--faults --project timing -w 3', ['--maxWorkers=1 in timing']],
    ['--all --backend mongodb', ['--maxWorkers=1 in mongodb']],
  ])('for "%s" are %j', (line, runs) => {
    expect(plan(line)).toEqual(runs);
  });

  it('keep the timing specs apart and serial, whatever the number of workers', () => {
    const [parallel, serial] = plan('--faults --maxWorkers=3');
    expect(parallel).toMatch(/^--maxWorkers=3 in faults /);
    expect(parallel).not.toContain('timing');
    expect(serial).toBe('--maxWorkers=1 in timing');
  });

  it('keep the serial specs apart in a full run of selected specs, as in test:newest', () => {
    const options = read('--all test/integration/backends/ -w 3');
    expect(planJestRuns(['main', 'slow', 'mongodb'], options)).toEqual([
      { name: 'specs', args: ['test/integration/backends/', '-w', '3'], projects: ['main', 'slow'] },
      { name: 'serial specs', args: ['test/integration/backends/', '--maxWorkers=1'], projects: ['mongodb'] },
    ]);
  });

  it('are one in a full run with a name filter, which could leave either run without a test', () => {
    expect(plan('--all -t renews')).toEqual([expect.stringMatching(/^-t renews in main .* mongodb /)]);
  });

  it("keep the serial specs of a version apart, and need only the projects of that version's specs", () => {
    expect(plan('--only mikro-orm-7.1')).toEqual(['clients/mikro-orm/branches in slow']);
    expect(plan('--only nestjs-11')[1]).toMatch(/ --maxWorkers=1 in mongodb cassandra extras$/);
    expect(() => plan('--faults --only mikro-orm-7.1')).toThrow('test:faults has no specs of mikro-orm-7.1');
  });

  it("select a backend's specs by folder, and its tests in the other specs by name", () => {
    const ignored = '/zookeeper/|test/faults/(fencing|lost-lease|messages|samples|fleet)/';
    expect(plan('--all --backend zookeeper -w 2')).toEqual([
      '/zookeeper/ -w 2 in faults',
      '/zookeeper/ --maxWorkers=1 in timing',
      '/zookeeper/ /maintenance/ --maxWorkers=1 in extras',
      `-t zookeeper --testPathIgnorePatterns=${ignored} -w 2 in faults`,
      `-t zookeeper --testPathIgnorePatterns=${ignored} --maxWorkers=1 in timing`,
      `-t zookeeper --testPathIgnorePatterns=${ignored} --maxWorkers=1 in harness`,
    ]);
  });

  it("may skip tests only where they select a backend's tests by name", () => {
    const parts = splitIntoParts(read('--all --backend mysql'));
    const expected = [false, false, false, true, true, true, false];
    expect(parts).toMatchObject(expected.map((filtersByName) => ({ filtersByName })));
  });

  it('look in every project for a spec that npm test is given', () => {
    expect(plan('sqlite')).toEqual([expect.stringMatching(/^sqlite in main .* faults .* mongodb /)]);
  });
});
