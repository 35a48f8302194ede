import { runInThisContext } from 'node:vm';
import { Controller, Get, type NestInterceptor, Param } from '@nestjs/common';
import { transformSync } from '@swc/core';
import * as locked from 'nestjs-locked';
import * as rxjs from 'rxjs';
import request from 'supertest';
import { readCodeBlocks } from '../../support/manual.js';
import { serve } from '../../support/nest/application.js';

const ERRORS = [
  new locked.LockLostError('expired', {}),
  new locked.LockUsageError('Wrong use.'),
  new locked.LockBackendError('No connection.', { outcome: 'unknown' }),
  new locked.LockTimeoutError(1_000, {}),
];

@Controller()
class Orders {
  @Get(':code')
  @locked.Locked('order')
  pay(@Param('code') code: string): Promise<void> {
    return Promise.reject(ERRORS.find((error) => error.code === code)!);
  }
}

it("the manual's interceptor reports serious lock errors to an imitation of Sentry, and keeps the responses", async () => {
  const captured: string[] = [];
  const sentry = { captureException: ({ code }: locked.LockError) => captured.push(code) };
  const modules: Record<string, unknown> = { '@sentry/nestjs': sentry, 'nestjs-locked': locked, rxjs };
  const [source] = await readCodeBlocks('docs/operations/monitoring.md', 'Sentry');
  const jsc = { parser: { syntax: 'typescript' }, target: 'es2022' } as const;
  const compiled = transformSync(source!, { jsc, module: { type: 'commonjs' }, swcrc: false }).code;
  const load = runInThisContext(`(require, exports) => { ${compiled}; return exports; }`) as (
    require: (name: string) => unknown,
    exports: object,
  ) => { ReportLockErrors: new () => NestInterceptor };
  const { ReportLockErrors } = load((name) => modules[name], {});

  const app = await serve({ controllers: [Orders] }, (each) => each.useGlobalInterceptors(new ReportLockErrors()));
  try {
    for (const { code, status } of ERRORS)
      expect(await request(app.getHttpServer()).get(`/${code}`)).toMatchObject({ status, body: { code } });
  } finally {
    await app.close();
  }
  expect(captured).toEqual(['LOCK_LOST', 'LOCK_USAGE', 'LOCK_BACKEND']);
});
