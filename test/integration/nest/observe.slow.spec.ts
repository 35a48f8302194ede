/* Repeats scopes.spec.ts with `@nestjs/observe`, the tracing that `nest new` adds to a project. */
import { useInstrument } from '../../support/nest/application.js';
import { IS_NESTJS_10 } from '../../support/nestjs-version.js';

if (IS_NESTJS_10) {
  it('cannot load @nestjs/observe on NestJS 10', async () => {
    await expect(import('@nestjs/observe')).rejects.toThrow('does not provide an export');
  });
} else {
  const { createObserveModule } = await import('@nestjs/observe');
  useInstrument(createObserveModule().ObserveInstrument);
  await import('./scopes.spec.js');
}
