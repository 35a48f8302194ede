import { checkDriverVersion, throwDriverLoadError } from '../../../lib/core/backend/driver-package.js';

// `ms` stands for any driver: the version that is installed is 2.1.3.
describe('checkDriver', () => {
  it.each(['2.1.3', '2.1.2', '2.0.9', '1.99.99'])('takes 2.1.3 where %s is the least', (least) => {
    expect(() => checkDriverVersion('ms', { minimum: least }, 'redis')).not.toThrow();
  });

  it.each(['2.1.4', '2.2.0', '3.0.0', '2.1.10'])('refuses 2.1.3 where %s is the least', (least) => {
    expect(() => checkDriverVersion('ms', { minimum: least }, 'redis')).toThrow(
      expect.objectContaining({
        code: 'LOCK_BACKEND',
        outcome: 'not-applied',
        transient: false,
        message: `ms 2.1.3 is installed, but locks need ${least} or newer.`,
      }),
    );
  });

  it('refuses a newer version where it must be exactly one', () => {
    expect(() => checkDriverVersion('ms', { exact: '2.1.3' }, 'zookeeper')).not.toThrow();
    expect(() => checkDriverVersion('ms', { exact: '2.1.2' }, 'zookeeper')).toThrow('locks need exactly 2.1.2.');
  });

  it('says nothing where there is no version to read, as in a bundle', () => {
    expect(() => checkDriverVersion('no-such-package', { minimum: '1.0.0' }, 'redis')).not.toThrow();
  });
});

describe('refuseUnloaded', () => {
  it('says what to install when a package is missing', async () => {
    const name: string = 'no-such-package';
    const missing: unknown = await import(name).catch((error: unknown) => error);
    expect(() => throwDriverLoadError(missing, 'backend', 'typeorm better-sqlite3')).toThrow(
      expect.objectContaining({
        code: 'LOCK_OPTIONS',
        message: expect.stringContaining('npm install typeorm better-sqlite3'),
      }),
    );
  });

  it('leaves other errors alone', () => {
    const broken = new Error('broken');
    expect(() => throwDriverLoadError(broken, 'backend', 'typeorm')).toThrow(broken);
  });
});
