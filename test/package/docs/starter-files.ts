/** Stand-ins for the files of `nest new` that the quick start keeps, by their names in `src`. */
export const STARTER_FILES = {
  'app.service.ts': 'export class AppService {}',
  'app.controller.ts': `
    import { Controller } from '@nestjs/common';
    @Controller()
    export class AppController {}`,
};
