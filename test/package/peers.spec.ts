import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { builtinModules } from 'node:module';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { runNode } from '../support/processes/run-node.js';

const RECORDER = pathToFileURL(resolve('test/package/record-loads.mjs')).href;
const PEERS = [
  'typeorm',
  'better-sqlite3',
  'libsql',
  'pg',
  'mysql2',
  'ioredis',
  'mongodb',
  'cassandra-driver',
  'node-zookeeper-client',
];
const MONITORING = ['prom-client', '@opentelemetry/api', '@nestjs/terminus'];

/**
 * Returns the package name of a specifier, such as `@nestjs/core` for `@nestjs/core/internal`. Empty for paths, URLs
 * and built-in modules.
 */
function toPackageName(specifier: string): string[] {
  if (/^(\.|\/|node:|file:|data:)/.test(specifier) || builtinModules.includes(specifier)) return [];
  return specifier.match(/^(@[^/]+\/)?[^/]+/)?.slice(0, 1) ?? [];
}

describe('importing an entry point', () => {
  let folder: string;

  beforeAll(async () => {
    folder = await mkdtemp(join(tmpdir(), 'nestjs-locked-loads-'));
  }, 120_000);

  afterAll(() => rm(folder, { recursive: true, force: true }));

  /**
   * Imports an entry point of the built package in a new process, and returns the packages that the import requested.
   */
  async function listLoadedPackages(name: string): Promise<Set<string>> {
    const loads = join(folder, name.replaceAll('/', '-'));
    const script = `await import(${JSON.stringify(name)})`;
    const { code, output } = await runNode(['--import', RECORDER, '--input-type=module', '--eval', script], {
      env: { ...process.env, LOADS: loads },
    });
    expect({ code, output }).toEqual({ code: 0, output: '' });
    return new Set((await readFile(loads, 'utf8')).split('\n').flatMap(toPackageName));
  }

  it.each([
    ['nestjs-locked', [...PEERS, ...MONITORING]],
    // prom-client itself depends on @opentelemetry/api.
    ['nestjs-locked/prom-client', [...PEERS, '@nestjs/terminus']],
    ['nestjs-locked/opentelemetry', [...PEERS, 'prom-client', '@nestjs/terminus']],
    ['nestjs-locked/terminus', ['prom-client', '@opentelemetry/api']],
    ['nestjs-locked/memory', PEERS],
    ['nestjs-locked/compare-and-swap', PEERS],
    ['nestjs-locked/testing', PEERS],
    ['nestjs-locked/dashboard', PEERS],
    ['nestjs-locked/fencing', [...PEERS, '@nestjs/common']],
    ['nestjs-locked/postgres', [...PEERS.filter((name) => name !== 'pg'), '@nestjs/common']],
    ['nestjs-locked/mysql', [...PEERS.filter((name) => name !== 'mysql2'), '@nestjs/common']],
    ['nestjs-locked/sqlite', [...PEERS, '@nestjs/common']],
    ['nestjs-locked/typeorm', [...PEERS.filter((name) => name !== 'typeorm'), '@nestjs/common']],
    ['nestjs-locked/mongodb', [...PEERS.filter((name) => name !== 'mongodb'), 'mongoose', '@nestjs/common']],
    ['nestjs-locked/cassandra', [...PEERS.filter((name) => name !== 'cassandra-driver'), '@nestjs/common']],
    ['nestjs-locked/zookeeper', [...PEERS.filter((name) => name !== 'node-zookeeper-client'), '@nestjs/common']],
  ])(
    '%s loads none of %s',
    async (name, forbidden) => {
      const loaded = await listLoadedPackages(name);
      expect(loaded).toContain('nestjs-locked');
      expect(forbidden.filter((peer) => loaded.has(peer))).toEqual([]);
    },
    60_000,
  );

  it('nestjs-locked/core loads only ms', async () => {
    expect([...(await listLoadedPackages('nestjs-locked/core'))].sort()).toEqual(['ms', 'nestjs-locked']);
  }, 60_000);
});
