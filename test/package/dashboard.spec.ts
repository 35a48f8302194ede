import { resolve } from 'node:path';
import { PAGE_HTML } from '../../lib/nest/dashboard/page.generated.js';
import { runNode } from '../support/processes/run-node.js';

const createProgram = (main: string, dashboard: string): string => `
  const { NestFactory } = require('@nestjs/core');
  const { LockModule } = require(${JSON.stringify(main)});
  const { LockDashboardModule } = require(${JSON.stringify(dashboard)});
  const guards = [{ canActivate: () => true }];
  const imports = [LockModule.forRoot({ backend: 'memory:' }), LockDashboardModule.forRoot({ guards })];
  NestFactory.create({ module: class AppModule {}, imports }, { logger: ['warn', 'error'] }).then(async (app) => {
    await app.listen(0, '127.0.0.1');
    const url = await app.getUrl();
    const page = await (await fetch(url + '/locks')).text();
    const { backends } = await (await fetch(url + '/locks/api/state')).json();
    console.log(JSON.stringify({ page, backends }));
    await app.close();
  });`;

it.each([
  ['ES module', 'nestjs-locked', 'nestjs-locked/dashboard'],
  ['CommonJS', resolve('dist/commonjs/index.js'), resolve('dist/commonjs/nest/dashboard/index.js')],
])('the %s build serves the page of the dashboard unchanged, and logs no warning', async (_, main, dashboard) => {
  const { code, output } = await runNode(['--eval', createProgram(main, dashboard)]);

  expect(output.trim()).toBe(JSON.stringify({ page: PAGE_HTML, backends: ['default'] }));
  expect(code).toBe(0);
});
