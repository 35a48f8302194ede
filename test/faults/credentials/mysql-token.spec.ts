import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import type { AddressInfo, Server } from 'node:net';
import { join } from 'node:path';
import { mysql } from '../../../lib/backends/sql/mysql/index.js';
import { Locker } from '../../../lib/core/index.js';
import { CertificateAuthority } from '../../support/security/certificate-authority.js';
import { type SqlServer, startMariadb } from '../../support/servers/sql-server.js';
import { getFailure, inspectDeeply } from './failures.js';
import { type ClearLogin, createIamRelay } from './iam.relay.js';
import { SqlAccount } from './sql.account.js';
import { typeormAt } from '../../support/clients/typeorm-at.js';

let mariadb: SqlServer;
let authority: CertificateAuthority;
let account: SqlAccount;
let tcpRelay: Server;
let socketRelay: Server;
let socketPath: string;
let logins: ClearLogin[];

beforeAll(async () => {
  [mariadb, authority] = await Promise.all([startMariadb(), CertificateAuthority.create()]);
  account = await SqlAccount.create(mariadb.adminUrl);

  const { cert, key } = await authority.issue('localhost');
  const tls = { cert: await readFile(cert), key: await readFile(key) };
  const createRelay = (): Server => createIamRelay(mariadb.port, tls, (login) => logins.push(login));
  socketPath = join(authority.folder, 'iam.sock');
  tcpRelay = createRelay().listen(0, '127.0.0.1');
  socketRelay = createRelay().listen(socketPath);
  await Promise.all([once(tcpRelay, 'listening'), once(socketRelay, 'listening')]);
}, 300_000);

afterAll(async () => {
  tcpRelay.close();
  socketRelay.close();
  await Promise.all([mariadb.stop(), authority.remove()]);
});

describe.each([
  ['mysql()', mysql],
  ['typeorm()', typeormAt],
])('%s with an imitation of the IAM login of Amazon RDS', (_, createBackend) => {
  let opened: Locker | undefined;

  function open(query: string): Locker {
    const { port } = tcpRelay.address() as AddressInfo;
    const url = `mysql://localhost:${port}/${account.address.database}?${query}`;
    logins = [];
    opened = new Locker(createBackend({ url, credentials: () => account.login }));
    return opened;
  }

  afterEach(() => opened?.close());

  it.each([
    ['TLS', true],
    ['a socket', false],
  ])('sends each new token over %s', async (_transport, isEncrypted) => {
    const transport = isEncrypted ? `sslmode=verify-full&ssl-ca=${authority.cert}` : `socket=${socketPath}`;
    const locker = open(`${transport}&enableCleartextPlugin=true`);
    await locker.using('first', () => undefined);
    expect(logins).toContainEqual({ token: account.login.password, isEncrypted });

    await account.rotate();
    await locker.using('second', () => undefined);
    expect(logins).toContainEqual({ token: account.login.password, isEncrypted });
  });

  it('names the missing parameter, and keeps the token to itself', async () => {
    const error = await getFailure(open(`ssl-ca=${authority.cert}`));
    expect(error).toMatchObject({ transient: false, message: expect.stringContaining('`enableCleartextPlugin=true`') });
    expect(inspectDeeply(error)).not.toContain(account.login.password);
    expect(logins).toEqual([]);
  });

  it('does not fall back to an unencrypted connection with `sslmode=prefer`', async () => {
    const url = `${account.url.replace('127.0.0.1', 'localhost')}?sslmode=prefer&enableCleartextPlugin=true`;
    opened = new Locker(createBackend({ url, credentials: () => account.login }));
    await expect(opened.ping()).rejects.toThrow('The options require TLS');
  });
});
