import { inspect } from 'node:util';
import { parseServerUrl } from '../../../../lib/backends/sql/config/sql.url.js';
import { LockOptionsError } from '../../../../lib/core/contract/errors.js';

function getError(url: string): LockOptionsError {
  try {
    parseServerUrl(url);
  } catch (error) {
    if (error instanceof LockOptionsError) return error;
    throw error;
  }
  throw new Error('The URL was accepted.');
}

describe('an unknown URL parameter', () => {
  it.each([
    ['postgres://db/shop?ssl=true', 'ssl', 'sslmode=require'],
    ['postgres://db/shop?ssl=1', 'ssl', 'sslmode=require'],
    ['postgres://db/shop?ssl=false', 'ssl', 'sslmode=disable'],
    ['mysql://db/shop?ssl=true', 'ssl', 'sslmode=require'],
    ['mariadb://db/shop?tls=true', 'tls', 'sslmode=require'],
    ['mysql://db/shop?useSSL=false', 'useSSL', 'sslmode=disable'],
  ])('%s gets the equivalent sslmode instead of a list', (url, option, replacement) => {
    const error = getError(url);
    expect(error.option).toBe(option);
    expect(error.message).toContain(`Use \`${replacement}\``);
    expect(error.message).not.toContain('poolSize');
    expect(parseServerUrl(url.replace(/\?.*/, `?${replacement}`))?.driverOptions['ssl']).toEqual(
      replacement === 'sslmode=disable' ? false : expect.objectContaining({ rejectUnauthorized: true }),
    );
  });

  it.each([
    ['postgres://db/shop?sslmod=require', 'sslmode'],
    ['postgres://db/shop?ssl-mode=REQUIRED', 'sslmode'],
    ['postgres://db/shop?pool_size=5', 'poolSize'],
    ['mysql://db/shop?createtable=true', 'createTable'],
  ])('%s gets the nearest name instead of a list', (url, nearest) => {
    const { message } = getError(url);
    expect(message).toContain(`Did you mean \`${nearest}\`?`);
    expect(message).not.toContain('connection_limit');
  });

  it('gets no suggestion if no name is similar', () => {
    const error = getError('postgres://db/shop?timezone=UTC');
    expect(error.option).toBe('timezone');
    expect(error.message).not.toContain('Did you mean');
  });
});

describe.each(['postgres', 'mysql'])('a %s password that is not percent-encoded', (scheme) => {
  it.each([
    'canary/canary',
    'canary#canary',
    'canary?canary',
    '/canary',
    '123/canary',
    '123/canary%zz',
    '123/canary?canary',
    '123/canary?ssl=canary',
    'canary@canary/canary',
    'canary@canary#canary',
    'canary@canary?canary',
  ])('%s gets a hint, and is not echoed', (password) => {
    const error = getError(`${scheme}://app:${password}@db:5432/shop`);
    expect(error.option).toBe('url');
    expect(error.message).toMatch(/password.*Percent-encode.*%40.*%2F.*%3F.*%23/);
    expect(inspect(error, { depth: 9, showHidden: true })).not.toContain('canary');
    expect(parseServerUrl(`${scheme}://app:${encodeURIComponent(password)}@db/shop`)?.driverOptions).toMatchObject({
      password,
    });
  });

  it('is accepted if it only contains @, which is unambiguous', () => {
    expect(parseServerUrl(`${scheme}://app:p@ss@db/shop`)?.driverOptions).toMatchObject({
      host: 'db',
      password: 'p@ss',
    });
  });

  it('is not blamed for a missing database name', () => {
    expect(getError(`${scheme}://app:secret@db`).message).not.toMatch(/percent-encode/i);
  });
});
