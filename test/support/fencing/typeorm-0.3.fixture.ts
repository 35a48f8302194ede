import { createRequire } from 'node:module';
import type * as TypeOrm from 'typeorm';
import { assertDeclared } from '../servers/assert-declared.mjs';

export const requireTool = createRequire(new URL('../../../tools/typeorm-0.3/package.json', import.meta.url));

/** Returns a function that opens a DataSource of TypeORM 0.3, with one connection, until the end of the test. */
export function useOldTypeOrm(): (options: TypeOrm.DataSourceOptions) => Promise<TypeOrm.DataSource> {
  const opened: TypeOrm.DataSource[] = [];
  let typeorm: typeof TypeOrm;
  beforeAll(async () => {
    assertDeclared(['tools/typeorm-0.3']);
    typeorm = requireTool('typeorm') as typeof TypeOrm;
  }, 600_000);
  afterEach(() => Promise.all(opened.splice(0).map((source) => source.destroy())));
  return async (options) => {
    const source = await new typeorm.DataSource({ ...options, poolSize: 1 } as typeof options).initialize();
    opened.push(source);
    return source;
  };
}
