import { readFileSync } from 'node:fs';
import { isIP } from 'node:net';
import { LockOptionsError } from '../../../core/contract/errors.js';

type Query = Readonly<Record<string, string>>;

/** What of a certificate is checked: nothing, who vouches for it, or also whether it is for the name of the host. */
type Check = 'nothing' | 'authority' | 'name';

/** By parameter and word. `sslmode` is of libpq, `ssl-mode` of MySQL's clients, `sslaccept` of Prisma. */
const CHECKS: Readonly<Record<string, Readonly<Record<string, Check | 'no TLS'>>>> = {
  sslmode: {
    disable: 'no TLS',
    'no-verify': 'nothing',
    prefer: 'authority',
    require: 'authority',
    'verify-ca': 'authority',
    'verify-full': 'name',
  },
  'ssl-mode': {
    DISABLED: 'no TLS',
    PREFERRED: 'nothing',
    REQUIRED: 'nothing',
    VERIFY_CA: 'authority',
    VERIFY_IDENTITY: 'name',
  },
  sslaccept: { accept_invalid_certs: 'nothing', strict: 'name' },
};

/** Words that ask for TLS, and leave it to other parameters what is checked. */
const OPEN = [undefined, 'prefer', 'require', 'PREFERRED', 'REQUIRED'];

/** Parameters that name a file, and what Node calls its content. */
const FILES = {
  sslrootcert: 'ca',
  'ssl-ca': 'ca',
  sslcert: 'ca',
  sslkey: 'key',
  'ssl-cert': 'cert',
  'ssl-key': 'key',
  sslidentity: 'pfx',
} as const;

const OF_PRISMA = ['sslaccept', 'sslcert', 'sslidentity', 'sslpassword'];

export const TLS_PARAMETERS = {
  postgres: ['sslmode', 'sslrootcert', 'sslkey', 'uselibpqcompat', ...OF_PRISMA],
  mysql: ['sslmode', 'ssl-mode', 'ssl-ca', 'ssl-cert', 'ssl-key', ...OF_PRISMA],
};

/**
 * The option `ssl` of the driver. Certificates are verified unless the URL says otherwise in plain words.
 *
 * @returns `undefined` when the URL says nothing of TLS
 * @throws LockOptionsError for what the driver would not do
 */
export function parseTlsOptions(engine: 'postgres' | 'mysql', host: string, query: Query): object | false | undefined {
  const files = filesOf(query);
  const check = checkOf(query, files);
  if (check === undefined) return undefined;
  if (check === 'no TLS') return false;
  const passphrase = query['sslpassword'] === undefined ? {} : { passphrase: query['sslpassword'] };
  return { ...files, ...passphrase, ...(engine === 'postgres' ? ofPg(check, files) : ofMysql2(check, host)) };
}

function checkOf(query: Query, files: Files): Check | 'no TLS' | undefined {
  if (query['sslmode'] !== undefined && query['ssl-mode'] !== undefined) {
    throw new LockOptionsError('ssl-mode', 'means the same as sslmode: give one of them.');
  }
  const asked = wordOf(query, 'sslmode') ?? wordOf(query, 'ssl-mode');
  const accepted = wordOf(query, 'sslaccept');
  if (asked === 'no TLS' && (accepted === 'name' || Object.keys(files).length > 0)) {
    throw new LockOptionsError('sslmode', 'turns TLS off, and another parameter asks for it.');
  }
  if (asked === 'no TLS') return asked;
  if (accepted === 'name') return accepted;
  if (!OPEN.includes(query['sslmode'] ?? query['ssl-mode']?.toUpperCase())) return asked;
  if (accepted !== undefined) return accepted;
  if (files.ca !== undefined) return 'authority';
  if (asked !== undefined && query['uselibpqcompat'] === 'true') return 'nothing';
  return asked ?? (Object.keys(files).length > 0 ? 'authority' : undefined);
}

function wordOf(query: Query, parameter: string): Check | 'no TLS' | undefined {
  const word = query[parameter];
  if (word === undefined) return undefined;
  const known = CHECKS[parameter] ?? {};
  const written = parameter === 'ssl-mode' ? word.toUpperCase() : word;
  if (Object.hasOwn(known, written)) return known[written];
  throw new LockOptionsError(parameter, `must be one of ${Object.keys(known).join(', ')}.`);
}

/** As pg does it: where any known authority will do, the name must fit too, because everybody can get a certificate. */
function ofPg(check: Check, { ca }: Files): object {
  if (check !== 'authority' || ca === undefined) return { rejectUnauthorized: check !== 'nothing' };
  return { rejectUnauthorized: true, checkServerIdentity: () => undefined };
}

function ofMysql2(check: Check, host: string): object {
  if (check !== 'name') return { rejectUnauthorized: check !== 'nothing' };
  // mysql2 would look for the name localhost in the certificate.
  if (isIP(host) === 0) return { rejectUnauthorized: true, verifyIdentity: true };
  const cure = 'Write the name of the host, or sslmode=verify-ca.';
  throw new LockOptionsError('url', `asks for a check of the host's name, and has an address. ${cure}`);
}

type Files = Readonly<Partial<Record<'ca' | 'cert' | 'key' | 'pfx', Buffer>>>;

function filesOf(query: Query): Files {
  const files = Object.entries(FILES).flatMap(([parameter, content]) => {
    const path = query[parameter];
    if (path === undefined) return [];
    // Beside a key it is the client's, as libpq has it; alone it is the authority's, as Prisma has it.
    const isOwn = parameter === 'sslcert' && query['sslkey'] !== undefined;
    return [[isOwn ? 'cert' : content, read(parameter, path)]];
  });
  return Object.fromEntries(files) as Files;
}

function read(parameter: string, path: string): Buffer {
  try {
    return readFileSync(path);
  } catch {
    // Without a cause, which would repeat what may have been meant for another parameter.
    throw new LockOptionsError(parameter, 'must be the path of a file that can be read.');
  }
}
