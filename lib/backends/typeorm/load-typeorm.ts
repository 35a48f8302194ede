import type { DataSource } from 'typeorm';
import { throwDriverLoadError } from '../../core/backend/driver-package.js';

/** TypeORM's `DataSource` class. Modules receive it as a parameter, because TypeORM is an optional peer dependency. */
export type DataSourceClass = typeof DataSource;

/**
 * Loads TypeORM when an option requires it. A static import would make bundlers fail in applications without TypeORM;
 * they accept a missing package only for an `import()` inside a `try` block.
 *
 * @throws LockOptionsError with the command that installs `packages`, if TypeORM is missing
 */
export async function loadTypeOrm(option: string, packages: string): Promise<typeof import('typeorm')> {
  try {
    return await import('typeorm');
  } catch (cause) {
    return throwDriverLoadError(cause, option, packages);
  }
}

/**
 * Returns the injection token that `@nestjs/typeorm` uses for a data source. The default data source uses the class
 * itself.
 */
export function getDataSourceToken(dataSourceClass: DataSourceClass, name: string): DataSourceClass | string {
  return name === 'default' ? dataSourceClass : `${name}DataSource`;
}
