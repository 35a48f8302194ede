import { cp, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { pack } from '../support/package/packed.js';
import { Project } from '../support/package/project.js';
import { runNode } from '../support/processes/run-node.js';

const BOOT = `
  class App {}
  Module({ imports: [LockModule.forRoot({ backend: 'memory:' }), LocksModule.forRoot()], providers: [LockedStore] })(App);
  NestFactory.createApplicationContext(App, { logger: false }).then(async (app) => {
    const { source } = app.get(LocksStorage);
    console.log(JSON.stringify([await source.acquire('job', 'a', 1000), await source.release('job', 'b')]));
    await app.close();
  });`;

const withImports = `
  import { Module } from '@nestjs/common';
  import { NestFactory } from '@nestjs/core';
  import { LockModule } from 'nestjs-locked';
  import { LockedStore } from 'nestjs-locked/nestjs-locks';
  import { LocksModule, LocksStorage } from '@nestjs/locks';
  ${BOOT}`;

const withRequire = (main: string, locks: string) => `
  const { Module } = require('@nestjs/common');
  const { NestFactory } = require('@nestjs/core');
  const { LockModule } = require('${main}');
  const { LockedStore } = require('${locks}');
  const { LocksModule, LocksStorage } = require('@nestjs/locks');
  ${BOOT}`;

const COMMONJS = './node_modules/nestjs-locked/dist/commonjs';

const APPLICATIONS: readonly [description: string, type: string, script: string][] = [
  ['imports it', 'module', withImports],
  ['requires it', 'commonjs', withRequire('nestjs-locked', 'nestjs-locked/nestjs-locks')],
  [
    'loads its CommonJS build',
    'commonjs',
    withRequire(`${COMMONJS}/index.js`, `${COMMONJS}/nest/nestjs-locks/index.js`),
  ],
];

describe('nestjs-locked/nestjs-locks, installed in an application that', () => {
  let project: Project;
  const locks = () => join(project.folder, 'node_modules/@nestjs/locks');
  const run = (type: string, script: string) =>
    runNode(['--disable-warning=ExperimentalWarning', `--input-type=${type}`, '--eval', script], {
      cwd: project.folder,
    });

  beforeAll(async () => {
    const packed = await pack();
    project = await Project.fromTarball(packed.tarball);
    await packed.remove();
  }, 300_000);
  afterAll(() => project.remove());

  it.each(APPLICATIONS)(
    "%s: registers with the application's LocksModule",
    async (_, type, script) => {
      await cp('test/support/nestjs-locks', locks(), { recursive: true });
      expect(await run(type, script)).toEqual({
        code: 0,
        output: expect.stringMatching(/^\[\{"acquired":true,"fencingToken":\d+\},false\]\n$/),
      });
    },
    60_000,
  );

  it.each(APPLICATIONS)(
    '%s: names @nestjs/locks in the error if that package is missing',
    async (_, type, script) => {
      await rm(locks(), { recursive: true, force: true });
      const { code, output } = await run(type, script);
      expect({ code, output }).toEqual({
        code: 1,
        output: expect.stringMatching(/Cannot find (package|module) '@nestjs\/locks'/),
      });
    },
    60_000,
  );
});
