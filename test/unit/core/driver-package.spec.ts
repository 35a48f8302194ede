import { checkDriverVersion, throwDriverLoadError } from '../../../lib/core/backend/driver-package.js';

// The `ms` package stands in for a driver. Its installed version is 2.1.3.
describe('checkDriverVersion', () => {
  it.each(['2.1.3', '2.1.2', '2.0.9', '1.99.99'])('accepts 2.1.3 when the minimum is %s', (minimum) => {
    expect(() => checkDriverVersion('ms', { minimum }, 'redis')).not.toThrow();
  });

  it.each(['2.1.4', '2.2.0', '3.0.0', '2.1.10'])('rejects 2.1.3 when the minimum is %s', (minimum) => {
    expect(() => checkDriverVersion('ms', { minimum }, 'redis')).toThrow(
      expect.objectContaining({
        code: 'LOCK_BACKEND',
        outcome: 'not-applied',
        transient: false,
        message: `ms 2.1.3 is installed, but nestjs-locked requires ${minimum} or newer. Install a supported version of ms.`,
      }),
    );
  });

  it('rejects a newer version when an exact version is required', () => {
    expect(() => checkDriverVersion('ms', { exact: ['2.2.0', '2.1.3'] }, 'zookeeper')).not.toThrow();
    expect(() => checkDriverVersion('ms', { exact: ['2.1.2', '2.0.0'] }, 'zookeeper')).toThrow(
      'requires exactly 2.1.2 or 2.0.0. Run: npm install --save-exact ms@2.1.2',
    );
  });

  it('skips the check when the version cannot be read, as in a bundle', () => {
    expect(() => checkDriverVersion('no-such-package', { minimum: '1.0.0' }, 'redis')).not.toThrow();
  });
});

describe('throwDriverLoadError', () => {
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

  it('rethrows other errors unchanged', () => {
    const broken = new Error('broken');
    expect(() => throwDriverLoadError(broken, 'backend', 'typeorm')).toThrow(broken);
  });
});
