import { readFileSync } from 'node:fs';
import { Locker, LockUsageError, memory } from 'nestjs-locked';

const { engines } = JSON.parse(readFileSync('package.json', 'utf8')) as { engines: { node: string } };
const OLDEST = engines.node.replace('>=', '');

/** This imitates the runtime by its reported versions. */
function createLockerOn(versions: Readonly<Record<string, string>>): Locker {
  const real = process.versions;
  Object.defineProperty(process, 'versions', { value: { ...real, ...versions } });

  try {
    return new Locker(memory());
  } finally {
    Object.defineProperty(process, 'versions', { value: real });
  }
}

describe('the version of Node', () => {
  it.each(['20.19.0', '24.16.0', '25.9.0'])('%s is refused before any lock is taken', (node) => {
    const create = () => createLockerOn({ node });
    expect(create).toThrow(LockUsageError);
    expect(create).toThrow(`needs Node ${Number.parseInt(OLDEST, 10)} or newer; this is Node ${node}.`);
  });

  it.each([{ node: OLDEST }, { node: '100.0.0' }, { node: '24.3.0', bun: '1.3.0' }])(
    'is accepted in %j',
    async (versions) => {
      const locker = createLockerOn(versions);
      expect(await locker.using('key', () => 'done')).toBe('done');
      await locker.close();
    },
  );
});
