import { execFile } from 'node:child_process';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { cassandra, type CassandraLockOptions, lockTableCql } from '../../../../lib/backends/cassandra/index.js';
import { Locker } from '../../../../lib/core/index.js';
import { createKeyspace, withCassandra } from '../../../support/clients/with-cassandra.js';
import { findLeaks, SECRETS } from '../../../support/security/canary.js';
import { KEYSPACE } from '../../../support/servers/cassandra-definition.js';
import { CassandraServer } from '../../../support/servers/cassandra-server.js';
import { pollUntil } from '../../../support/timing/poll-until.js';

/** The role names are secrets too, because Cassandra's errors quote them. */
const LOCKER = `locker_${SECRETS.plain}`;
const READER = `reader_${SECRETS.plain}`;
const PERMANENT = { code: 'LOCK_BACKEND', outcome: 'not-applied', transient: false };

describe('a Cassandra node with logins and optional TLS', () => {
  let folder: string;
  let ca: string;
  let server: CassandraServer;

  const urlFor = (user: string, password: string = SECRETS.special): string =>
    server.url.replace('//', `//${user}:${encodeURIComponent(password)}@`);

  beforeAll(async () => {
    folder = await mkdtemp(join(tmpdir(), 'nestjs-locked-tls-'));
    const [keyFile, certificateFile] = [join(folder, 'node.key'), join(folder, 'node.crt')];
    await promisify(execFile)('openssl', [
      ...['req', '-x509', '-newkey', 'rsa:2048', '-nodes', '-keyout', keyFile, '-out', certificateFile],
      ...['-days', '1', '-subj', '/CN=node', '-addext', 'subjectAltName=IP:127.0.0.1'],
    ]);
    ca = await readFile(certificateFile, 'utf8');
    const ssl_context_factory = {
      class_name: 'org.apache.cassandra.security.PEMBasedSslContextFactory',
      parameters: { private_key: (await readFile(keyFile, 'utf8')) + ca },
    };
    server = await CassandraServer.start({
      settings: {
        ...{ authenticator: 'PasswordAuthenticator', authorizer: 'CassandraAuthorizer' },
        client_encryption_options: { enabled: true, optional: true, ssl_context_factory },
      },
    });
    // The default role of a new Cassandra node.
    const adminUrl = `cassandra://cassandra:cassandra@127.0.0.1:${server.port}`;
    await pollUntil('the default role exists', () =>
      withCassandra(adminUrl, (admin) => admin.connect().then(() => true)),
    );
    await withCassandra(adminUrl, async (admin) => {
      await createKeyspace(admin, KEYSPACE, 1);
      await admin.execute(lockTableCql(KEYSPACE));
      for (const role of [LOCKER, READER]) {
        await admin.execute(`CREATE ROLE '${role}' WITH LOGIN = true AND PASSWORD = $$${SECRETS.special}$$`);
        await admin.execute(`GRANT SELECT ON ${KEYSPACE}.nestjs_locked TO '${role}'`);
      }
      await admin.execute(`GRANT MODIFY ON ${KEYSPACE}.nestjs_locked TO '${LOCKER}'`);
    });
  }, 300_000);

  afterAll(async () => {
    await rm(folder, { recursive: true, force: true });
    await server.stop();
  });

  /** Returns the error of the startup check, or `'locked'` after it has taken a lock. */
  async function tryLock(options: CassandraLockOptions): Promise<unknown> {
    const backend = cassandra(options);
    const locks = new Locker(backend);
    try {
      await backend.ping();
      return await locks.using('key', () => 'locked');
    } catch (error) {
      return error;
    } finally {
      await locks.close();
    }
  }

  it('needs only SELECT and MODIFY on an existing table, even with createTable', async () => {
    expect(await tryLock({ url: urlFor(LOCKER), createTable: true })).toBe('locked');
  });

  it.each<[string, () => CassandraLockOptions, string]>([
    ['a wrong password', () => ({ url: urlFor(LOCKER, SECRETS.plain) }), 'rejected the login'],
    ['a missing login', () => ({ url: server.url }), 'rejected the login'],
    ['a role without MODIFY', () => ({ url: urlFor(READER) }), 'SELECT and MODIFY'],
    ['a role without CREATE', () => ({ url: urlFor(LOCKER), table: 'other', createTable: true }), 'CREATE on the'],
  ])('fails the startup check for %s, without exposing credentials', async (_, getOptions, fix) => {
    const error = await tryLock(getOptions());
    expect(error).toMatchObject({ ...PERMANENT, message: expect.stringContaining(fix) });
    expect(findLeaks(error)).toEqual([]);
  });

  it('connects with TLS if it trusts the certificate', async () => {
    expect(await tryLock({ url: urlFor(LOCKER), tls: { ca } })).toBe('locked');
  });

  it('rejects a certificate that it does not trust', async () => {
    const error = await tryLock({ url: `${urlFor(LOCKER)}?tls=true` });
    expect(error).toMatchObject({ message: expect.stringContaining('DEPTH_ZERO_SELF_SIGNED_CERT') });
    expect(findLeaks(error)).toEqual([]);
  });
});
