import { execFile } from 'node:child_process';
import { cp, mkdir, mkdtemp, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';

interface Violation {
  readonly rule: { readonly name: string };
  readonly from: string;
  readonly to: string;
  readonly cycle?: readonly { readonly name: string }[];
}

const CRUISE = resolve('tools/checks/node_modules/.bin/depcruise');

function cruise(folder: string): Promise<Violation[]> {
  const args = [CRUISE, 'lib', 'sample-app', '--output-type', 'json'];
  return new Promise((done, fail) => {
    execFile(process.execPath, args, { cwd: folder, maxBuffer: 1 << 28 }, (error, stdout) => {
      if (stdout === '') fail(error ?? new Error('dependency-cruiser produced no output.'));
      else done((JSON.parse(stdout) as { summary: { violations: Violation[] } }).summary.violations);
    });
  });
}

/**
 * The files of a test project, each with the rule that must reject its import, or `undefined` if the import is allowed.
 */
const TEST_FILES: readonly [file: string, code: string, rule: string | undefined][] = [
  ['lib/core/nest.ts', `import { Injectable } from '@nestjs/common';`, 'core-needs-only-ms'],
  ['lib/core/rx.ts', `import { of } from 'rxjs';`, 'core-needs-only-ms'],
  ['lib/core/peer.ts', `import type { Redis } from 'ioredis';`, 'core-needs-only-ms'],
  ['lib/core/rest.ts', `import { x } from '../keys/fine.js';`, 'core-needs-only-ms'],
  ['lib/core/fine.ts', `import ms from 'ms'; import 'node:fs'; import { x } from './leaf.js';`, undefined],
  ['lib/core/leaf.ts', `export const x = 1;`, undefined],
  ['lib/core/contract/errors.ts', `export const x = 1;`, undefined],
  ['lib/keys/core.ts', `import { x } from '../core/leaf.js';`, 'keys-are-pure'],
  ['lib/keys/node.ts', `import { readFileSync } from 'node:fs';`, 'keys-are-pure'],
  ['lib/keys/fine.ts', `import { x } from '../core/contract/errors.js';`, undefined],
  ['lib/backends/memory/other.ts', `import { x } from '../typeorm/index.js';`, 'memory-needs-only-core'],
  ['lib/backends/memory/peer.ts', `import { Redis } from 'ioredis';`, 'memory-needs-only-core'],
  ['lib/backends/memory/index.ts', `import { x } from '../../core/leaf.js';`, undefined],
  ['lib/backends/sql/orm.ts', `import type { DataSource } from 'typeorm';`, 'sql-backends-need-only-core-and-drivers'],
  ['lib/backends/sql/fine.ts', `export const load = () => import('pg');`, undefined],
  ['lib/backends/typeorm/nest.ts', `import { x } from '../../lock.module.js';`, 'typeorm-needs-only-core-and-typeorm'],
  ['lib/backends/typeorm/peer.ts', `import { Redis } from 'ioredis';`, 'typeorm-needs-only-core-and-typeorm'],
  ['lib/backends/typeorm/index.ts', `import { DataSource } from 'typeorm'; export const x = 1;`, undefined],
  ['lib/backends/typeorm/guard.ts', `import { x } from '../../fencing/fine.js';`, undefined],
  ['lib/backends/zookeeper/peer.ts', `import { Redis } from 'ioredis';`, 'zookeeper-needs-only-core-and-its-client'],
  [
    'lib/backends/zookeeper/index.ts',
    `import zookeeper from 'node-zookeeper-client'; export { zookeeper };`,
    undefined,
  ],
  ['lib/fencing/peer.ts', `import type { DataSource } from 'typeorm';`, 'fencing-needs-no-driver'],
  ['lib/fencing/store.ts', `import { x } from '../backends/typeorm/index.js';`, 'fencing-needs-no-driver'],
  ['lib/fencing/fine.ts', `import { x } from '../sql-common/fine.js'; import { y } from '../core/leaf.js';`, undefined],
  ['lib/fencing/clients/typeorm/fine.ts', `import type { DataSource } from 'typeorm'; export const x = 1;`, undefined],
  [
    'lib/fencing/clients/typeorm/store.ts',
    `import { x } from '../../../backends/typeorm/index.js';`,
    'fenced-transactions-need-no-backend',
  ],
  ['lib/fencing/orm.ts', `import { x } from './clients/typeorm/fine.js';`, 'fencing-needs-no-driver'],
  ['lib/fencing/check/fine.ts', `export const x = 1;`, undefined],
  ['lib/fencing/check/engine.ts', `import { x } from '../transaction/fine.js';`, 'fencing-check-needs-only-core'],
  ['lib/fencing/transaction/fine.ts', `export { x } from '../check/fine.js';`, undefined],
  ['lib/fencing/transaction/client.ts', `import { x } from '../clients/fine.js';`, 'fencing-engine-imports-no-client'],
  ['lib/fencing/clients/fine.ts', `export { x } from '../transaction/fine.js';`, undefined],
  [
    'lib/nest/orm.ts',
    `import { x } from '../fencing/clients/typeorm/fine.js';`,
    'nest-layer-loads-backends-dynamically',
  ],
  ['lib/sql-common/peer.ts', `import { Pool } from 'pg';`, 'sql-needs-only-core'],
  ['lib/sql-common/fine.ts', `export const x = 1;`, undefined],
  ['lib/testing/peer.ts', `import { DataSource } from 'typeorm';`, 'testing-needs-only-nest-peers'],
  ['lib/testing/fine.ts', `import { x } from '../core/leaf.js';`, undefined],
  ['lib/nest/module/lock.module.ts', `import { Module } from '@nestjs/common'; export const x = 1;`, undefined],
  ['lib/nest/invocation/fine.ts', `export const x = 1;`, undefined],
  ['lib/nest/decorators/fine.ts', `export { x } from '../invocation/fine.js';`, undefined],
  [
    'lib/nest/invocation/up.ts',
    `import type { x } from '../decorators/fine.js';`,
    'nest-invocation-imports-only-lower-layers',
  ],
  ['lib/nest/service/root.ts', `import { load } from '../../dynamic.js';`, 'nest-service-imports-only-lower-layers'],
  ['lib/peer.ts', `import zookeeper from 'node-zookeeper-client';`, 'nest-layer-imports-no-driver'],
  ['lib/static.ts', `import { x } from './backends/typeorm/index.js';`, 'nest-layer-loads-backends-dynamically'],
  ['lib/dynamic.ts', `export const load = () => import('./backends/typeorm/index.js');`, undefined],
  ['lib/locks.ts', `import { LocksStorage } from '@nestjs/locks';`, 'only-the-adapter-imports-nestjs-locks'],
  ['lib/store.ts', `import { x } from './nest/nestjs-locks/index.js';`, 'nothing-imports-the-nestjs-locks-adapter'],
  ['lib/nest/nestjs-locks/index.ts', `import { LocksStorage } from '@nestjs/locks'; export const x = 1;`, undefined],
  ['lib/private.ts', `import { x } from '@nestjs/core/injector/injector.js';`, 'no-private-nest-imports'],
  ['lib/here.ts', `import { x } from './there.js'; export const y = x;`, 'no-circular'],
  ['lib/there.ts', `import { y } from './here.js'; export const x = y;`, 'no-circular'],
  ['sample-app/lib.ts', `import { x } from '../lib/core/leaf.js';`, 'sample-imports-the-package-by-name'],
  ['sample-app/fine.ts', `import { LockModule } from 'nestjs-locked'; import 'nestjs-locked/core';`, undefined],
  ['sample-app/src/fine.ts', `export const x = 1;`, undefined],
  ['sample-app/src/demo.ts', `import { x } from '../demos/fine.js';`, 'sample-app-does-not-import-demos'],
  ['sample-app/demos/fine.ts', `export { x } from '../src/fine.js';`, undefined],
];

describe('the import rules', () => {
  let folder: string;
  let violations: Violation[];

  beforeAll(async () => {
    folder = await mkdtemp(join(tmpdir(), 'nestjs-locked-imports-'));
    await symlink(resolve('node_modules'), join(folder, 'node_modules'));
    for (const file of ['.dependency-cruiser.cjs', 'package.json', 'tsconfig.json']) {
      await cp(file, join(folder, file));
    }
    for (const [file, code] of TEST_FILES) {
      await mkdir(dirname(join(folder, file)), { recursive: true });
      await writeFile(join(folder, file), code);
    }
    violations = await cruise(folder);
  }, 60_000);

  afterAll(() => rm(folder, { recursive: true, force: true }));

  // A cycle is reported only once, for one of its members.
  const listViolatedRules = (file: string): string[] =>
    violations
      .filter(({ from, cycle }) => from === file || cycle?.some(({ name }) => name === file))
      .map(({ rule }) => rule.name);

  it.each(TEST_FILES.filter(([, , rule]) => rule !== undefined))('%s with %s violates %s', (file, _code, rule) => {
    expect(listViolatedRules(file)).toEqual([rule]);
  });

  it.each(TEST_FILES.filter(([, , rule]) => rule === undefined))('%s with %s is allowed', (file) => {
    expect(listViolatedRules(file)).toEqual([]);
  });
});
