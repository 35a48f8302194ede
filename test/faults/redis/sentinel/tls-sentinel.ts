import { execFile } from 'node:child_process';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { freePorts } from '../../../support/free-ports.js';
import type { SentinelServer } from '../../../support/servers/sentinel-server.js';
import type { SentinelFixture } from './sentinel.fixture.js';

interface TlsSentinel {
  readonly sentinel: SentinelServer;
  /** The address that accepts only TLS. */
  readonly address: { readonly host: string; readonly port: number };
  /** The Sentinel's self-signed certificate. */
  readonly ca: string;
}

/** Starts a further Sentinel that names the master of the fixture, and has a second port for TLS. */
export async function startTlsSentinel(fixture: SentinelFixture): Promise<TlsSentinel> {
  const folder = await mkdtemp(join(tmpdir(), 'nestjs-locked-tls-'));
  fixture.onEnd(() => rm(folder, { recursive: true }));
  const certificate = join(folder, 'sentinel.crt');
  const key = join(folder, 'sentinel.key');
  await promisify(execFile)('openssl', [
    ...['req', '-x509', '-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:prime256v1', '-nodes', '-days', '1'],
    ...['-keyout', key, '-out', certificate, '-subj', '/CN=sentinel', '-addext', 'subjectAltName=IP:127.0.0.1'],
  ]);
  const [port = 0] = await freePorts(1);
  const config = {
    'tls-port': String(port),
    'tls-cert-file': certificate,
    'tls-key-file': key,
    'tls-auth-clients': 'no',
  };
  const sentinel = await fixture.startStaleSentinel(config);
  return { sentinel, address: { host: sentinel.host, port }, ca: await readFile(certificate, 'utf8') };
}
