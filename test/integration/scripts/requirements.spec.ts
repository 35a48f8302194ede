import { readdirSync } from 'node:fs';
import { mkdtemp, rm, symlink } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { findRequirements } from '../../../scripts/requirements/rules.mjs';
import { runNode } from '../../support/processes/run-node.js';
import { findOrInstall } from '../../support/servers/programs.js';

const ACCOUNTING = 'test/faults/fencing/accounting/accounting.spec.ts';
const REDIS = 'test/support/servers/redis-server.spec.ts';

const listNeeds = (specs: string[], env = {}) => findRequirements(specs, env).map(({ name }) => name);

describe('the requirements of specs', () => {
  it.each([
    [REDIS, {}, 'redis'],
    [ACCOUNTING, {}, 'postgres mariadb'],
    [ACCOUNTING, { LOCKED_WITH_PRISMA: '1' }, 'postgres mariadb tools/prisma'],
    ['test/faults/messages/kafka.spec.ts', {}, 'redis kafka'],
    ['test/integration/backends/sql/mysql-8.spec.ts', {}, 'mysql'],
    ['test/package/docs/site.spec.ts', {}, 'tools/docs'],
  ])('of %s with %j are: %s', (spec, env, expected) => {
    expect(listNeeds([spec], env).join(' ')).toBe(expected);
  });

  it('include the large downloads in a full run', () => {
    expect(listNeeds([ACCOUNTING], { LOCKED_ALL_ROUNDS: '1' })).toEqual(
      expect.arrayContaining(['mysql', 'node-24', 'tools/clients', 'tools/prisma', 'tools/prisma-6']),
    );
  });

  it('are empty for the unit specs', () => {
    const specs = readdirSync('test/unit', { recursive: true, encoding: 'utf8' }).filter((file) =>
      file.endsWith('.spec.ts'),
    );
    expect(specs).not.toEqual([]);
    expect(listNeeds(specs.map((file) => `test/unit/${file}`))).toEqual([]);
  });

  it('must include a program that a test uses, even if it is installed', async () => {
    await expect(findOrInstall({ program: 'sh', packages: ['dash'] }, process.env)).rejects.toThrow(
      /uses dash.*rules\.mjs/,
    );
  });
});

describe('on a machine that lacks programs and cannot install them', () => {
  it.each(['scripts/test.mjs', 'node_modules/jest/bin/jest.js'])('%s stops with one message', async (script) => {
    const folder = await mkdtemp(join(tmpdir(), 'nestjs-locked-path-'));
    try {
      await symlink(process.execPath, join(folder, 'node'));
      const env = { PATH: folder, LOCKED_NO_APT: '1' };
      const { code, output } = await runNode([script, REDIS, 'dashboard-page.spec'], { env });
      expect(output.match(/sudo apt-get install .*/g)).toEqual([expect.stringMatching(/redis-server.* chromium/)]);
      expect(output).toMatch(/npm run test:unit\n$/);
      expect(output).not.toMatch(/build|Tests:/i);
      expect(code).toBe(1);
    } finally {
      await rm(folder, { recursive: true });
    }
  });
});
