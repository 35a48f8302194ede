import { createPrivateKey, generateKeyPairSync } from 'node:crypto';
import { copyFile, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { inspect } from 'node:util';
import { zookeeper, type ZookeeperLockOptions } from '../../../../lib/backends/zookeeper/index.js';
import { type Certificate, CertificateAuthority } from '../../../support/security/certificate-authority.js';
import { toTlsQuery } from '../../../support/servers/zookeeper-tls.js';

let authority: CertificateAuthority;
let app: Certificate;
let other: Certificate;

beforeAll(async () => {
  authority = await CertificateAuthority.create();
  app = await authority.issue('app');
  other = await authority.issue('other');
}, 60_000);

afterAll(() => authority.remove());

/** Creates a backend, which does not connect before its first call. */
function create(query: string, tls?: unknown): unknown {
  return zookeeper({ url: `zookeeper://127.0.0.1?${query}`, tls } as ZookeeperLockOptions);
}

function expectRefusal(query: string, tls: unknown, reason: string): void {
  let error: unknown;
  try {
    create(query, tls);
  } catch (thrown) {
    error = thrown;
  }
  expect(error).toMatchObject({ code: 'LOCK_OPTIONS', message: expect.stringContaining(reason) });
  expect(inspect(error, { depth: 9, showHidden: true })).not.toMatch(/canary|314159|BEGIN [A-Z]/);
}

it.each([
  ['tls=1', undefined, 'must be true or false'],
  ['tls', undefined, 'must be true or false'],
  ['ssl=true', undefined, 'Valid parameters: session, tls, sslrootcert, sslcert, sslkey.'],
  ['tls=false&tls=true', undefined, 'another setting turns TLS on'],
  ['tls=false&sslrootcert=canary', undefined, 'another setting turns TLS on'],
  ['tls=false', {}, 'another setting turns TLS on'],
  ['tls=true', false, 'another setting turns TLS on'],
  ['sslcert=canary', undefined, 'both `sslcert` and `sslkey`'],
  ['sslkey=canary', undefined, 'both `sslcert` and `sslkey`'],
  ['sslrootcert=canary', undefined, '`sslrootcert` must be the path of a readable file (ENOENT)'],
  ['sslrootcert=', undefined, '`sslrootcert` must be the path of a readable file'],
  ['sslrootcert=.', undefined, '`sslrootcert` must be the path of a readable file (EISDIR)'],
  ['sslrootcert=package.json', undefined, '`sslrootcert` must be the path of a file in PEM format'],
  ['', 'off', 'must be true, false or the options'],
  ['', null, 'must be true, false or the options'],
  ['', Buffer.from('canary'), 'must be true, false or the options'],
  ['', { path: 'canary' }, 'must not have `path`'],
  ['', { ca: 'canary.pem' }, 'has a CA that is not a certificate'],
  ['', { key: 'canary', passphrase: 314_159 }, 'Node.js cannot use (ERR_INVALID_ARG_TYPE)'],
])('refuses the query "%s" with the option %j', (query, tls, reason) => {
  expectRefusal(query, tls, reason);
});

it('refuses the key of another certificate, and swapped files', () => {
  expectRefusal(toTlsQuery(authority, { cert: app.cert, key: other.key }), undefined, 'KEY_VALUES_MISMATCH');
  expectRefusal(toTlsQuery(authority, { cert: app.key, key: app.cert }), undefined, 'that the key belongs to');
});

it('refuses a key of another algorithm', async () => {
  const key = generateKeyPairSync('ed25519').privateKey.export({ type: 'pkcs8', format: 'pem' });
  expectRefusal('', { cert: await readFile(app.cert), key }, 'a key that does not belong to the certificate');
});

it('accepts an encrypted key only with its passphrase', async () => {
  const encryption = { cipher: 'aes-256-cbc', passphrase: 'canary' };
  const key = createPrivateKey(await readFile(app.key)).export({ type: 'pkcs8', format: 'pem', ...encryption });
  const identity = { cert: await readFile(app.cert), key };
  expectRefusal('', identity, '`tls.passphrase`');
  expect(() => create('', { ...identity, passphrase: 'canary' })).not.toThrow();
});

it('refuses a key or half a certificate as the CA', async () => {
  const truncated = join(authority.folder, 'truncated.pem');
  await writeFile(truncated, (await readFile(authority.cert)).subarray(0, 200));
  for (const path of [app.key, truncated]) expectRefusal(`sslrootcert=${path}`, undefined, 'is not a certificate');
});

it('accepts a path with an @', async () => {
  const path = join(authority.folder, 'app@1.pem');
  await copyFile(authority.cert, path);
  expect(() => create(`sslrootcert=${path}`)).not.toThrow();
});

it('does not expose the key when the backend is inspected', async () => {
  const tls = { cert: await readFile(app.cert, 'utf8'), key: await readFile(app.key, 'utf8'), passphrase: 'canary' };
  expect(inspect(create('', tls), { depth: 9, showHidden: true })).not.toMatch(/canary|PRIVATE KEY/);
});
