import { setImmediate } from 'node:timers/promises';
import { Module, type ModuleMetadata } from '@nestjs/common';
import { LazyModuleLoader } from '@nestjs/core';
import { type MockFactory, Test } from '@nestjs/testing';
import { LockService } from 'nestjs-locked';
import { captureWarnings } from '../../../support/capture-warnings.js';
import { callWhileHeldAndFree, until } from '../../../support/nest/application.js';
import { IS_BEFORE_NESTJS_12, IS_NESTJS_10 } from '../../../support/nestjs-version.js';
import {
  Cache,
  CYCLES,
  DIRECT_CYCLE,
  injecting,
  OPTIONAL_CYCLE,
  STARTING,
  STARTING_FROM_NESTJS_11,
  WITH_MOVED_METHOD,
} from './applications.js';

const FAILURE = IS_BEFORE_NESTJS_12 ? /^hangs$/ : /A circular dependency has been detected/;

const warnings = captureWarnings();
const getCycleWarnings = () => warnings.filter((warning) => warning.includes('cannot start'));

/** Waits for the result or a reported cycle. `output.slow.spec.ts` shows that a reported application never starts. */
async function compile(application: ModuleMetadata, mocker?: MockFactory): Promise<string> {
  const builder = Test.createTestingModule(application);
  if (mocker) builder.useMocker(mocker);
  const compiled = builder.compile();
  let outcome = 'hangs';
  void compiled.then(() => 'starts', String).then((result) => (outcome = result));
  await until(() => outcome !== 'hangs' || getCycleWarnings().length > 0);
  await setImmediate();
  if (outcome === 'starts') await (await compiled).close();
  return outcome;
}

it.each(CYCLES)(
  'names the cycle and the cure if the options need LockService through %s',
  async (_title, path, application) => {
    expect(await compile(application)).toMatch(FAILURE);
    const cure = `Move the methods of ${String(path.split(' ').at(-1))} that use`;
    expect(warnings).toEqual([expect.stringContaining(`: options -> ${path} -> LockService -> options. ${cure}`)]);
  },
);

it('reports options that inject LockService themselves', async () => {
  expect(await compile(DIRECT_CYCLE)).not.toBe('starts');
  expect(warnings).toEqual([expect.stringContaining('Remove LockService from `inject`.')]);
});

it('reports a cycle with an optional dependency only where NestJS hangs', async () => {
  const outcome = await compile(OPTIONAL_CYCLE);
  expect([outcome, warnings.length]).toEqual(IS_BEFORE_NESTJS_12 ? ['hangs', 1] : ['starts', 0]);
});

it('reports a cycle in a test with useMocker() only where NestJS hangs', async () => {
  const outcome = await compile(injecting(Cache), () => ({}));
  expect([outcome, warnings.length]).toEqual(IS_BEFORE_NESTJS_12 ? ['hangs', 1] : ['starts', 0]);
});

it('starts and locks once the method is in a provider that the options do not depend on', async () => {
  const app = await Test.createTestingModule(WITH_MOVED_METHOD).compile();
  await app.init();
  const results = await callWhileHeldAndFree(app, 'refresh', () => app.get(Cache).refresh());
  await app.close();
  expect(results).toEqual(['LOCK_BUSY', undefined]);
  expect(warnings).toEqual([]);
});

// The others hang on NestJS 10, and the check does not report them.
const starting = IS_NESTJS_10 ? STARTING : [...STARTING, ...STARTING_FROM_NESTJS_11];

it.each(starting)('reports no cycle if %s', async (_title, application) => {
  expect(await compile(application)).toBe('starts');
  expect(getCycleWarnings()).toEqual([]);
});

it.each([Cache, LockService])('reports no cycle if a test replaces %p', async (token) => {
  const app = await Test.createTestingModule(injecting(Cache)).overrideProvider(token).useValue({}).compile();
  await app.close();
  expect(warnings).toEqual([]);
});

it('reports no cycle if a lazily loaded LockModule injects a provider that another one serves', async () => {
  const localImports = injecting(Cache).imports.map((lockModule) => ({ ...lockModule, global: false }));

  @Module({ imports: localImports })
  class LazyModule {}

  const imports = WITH_MOVED_METHOD.imports;
  const app = await Test.createTestingModule({ imports }).compile();
  await app.get(LazyModuleLoader).load(() => LazyModule);
  await app.close();
  expect(getCycleWarnings()).toEqual([]);
});
