import { readFileSync } from 'node:fs';
import { listSpecs } from '../../../scripts/support/projects.ts';
import { verdict } from '../../../scripts/support/verdict.ts';
import { listTested, selectVersions, VERSION_NAMES, VERSIONS } from '../../../scripts/support/versions.ts';

describe('the versions of a run', () => {
  it.each([
    ['', ['nestjs-12', 'mikro-orm-7', 'postgres', 'mariadb']],
    ['prisma-6', ['nestjs-12', 'mikro-orm-7', 'prisma-6', 'postgres', 'mariadb']],
    ['mikro-orm-6,postgres', ['nestjs-12', 'mikro-orm-6', 'postgres']],
    ['nestjs-11', ['nestjs-11', 'mikro-orm-7', 'postgres', 'mariadb']],
  ])('for "%s" are %j', (selection, names) => {
    expect(selectVersions(selection)).toEqual(names);
  });

  it.each([
    ['prisma-5', /Unknown version "prisma-5".*prisma-6/],
    ['all,mysql', /Use "all" alone/],
    ['nestjs-11,nestjs-12', /only one version of NestJS/],
  ])('cannot be "%s"', (selection, message) => {
    expect(() => selectVersions(selection)).toThrow(message);
  });

  it('omit from "all" only those that test:all can run separately', () => {
    const omitted = VERSION_NAMES.filter((name) => !selectVersions('all').includes(name));
    expect(omitted).toContain('nestjs-11');
    expect(omitted.filter((name) => !VERSIONS[name].specs)).toEqual([]);
    expect(selectVersions('all')).toContain('mikro-orm-6');
  });

  it('include those of a tag only if one of its specs has run', () => {
    expect(listTested([], ['rules.prisma.spec.ts'])).toEqual(['prisma-8', 'prisma-7', 'prisma-6']);
    expect(listTested(['typeorm-0.3', 'prisma-6'], ['site.extras.spec.ts'])).toEqual(['prisma-6']);
  });

  it('are named in the summary if no stage has tested them', () => {
    const stageWithout = (...names: string[]) => {
      const versions = VERSION_NAMES.filter((name) => !names.includes(name));
      return { passed: 1, failed: 0, problems: [], retries: [], versions };
    };
    const { lines } = verdict([stageWithout('nestjs-11', 'prisma-6'), stageWithout('prisma-6', 'kafka')]);
    expect(lines[0]).toBe('Versions left out (see test/versions.mjs): Prisma 6');
  });
});

describe('the specs of a version', () => {
  it('exist for each of its paths', () => {
    const paths = Object.values(VERSIONS).flatMap(({ specs = [] }) => specs);
    expect(paths.filter((path) => listSpecs([path]).length === 0)).toEqual([]);
  });

  it.each([
    ['mikro-orm-6', /\blistClients[()]/],
    ['nestjs-11', /\bIS_BEFORE_NESTJS_12\b/],
    ['nestjs-10', /\/nestjs-version\.js/],
  ] as const)('include, for %s, each that contains %s', (name, pattern) => {
    const dependent = listSpecs(['.']).filter((spec) => pattern.test(readFileSync(spec, 'utf8')));
    expect(dependent).not.toEqual([]);
    // The specs with brokers are slow, so they can have a job of their own.
    const workflow = readFileSync('.github/workflows/ci.yml', 'utf8');
    const inOwnJob = workflow.match(new RegExp(`(?<=--with ${name}\\S* )test/\\S+`, 'g')) ?? [];
    expect(listSpecs([...(VERSIONS[name].specs ?? []), ...inOwnJob])).toEqual(expect.arrayContaining(dependent));
  });
});
