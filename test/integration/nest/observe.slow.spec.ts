/* Repeats scopes.spec.ts with `@nestjs/observe`, the tracing that `nest new` adds to a project. */
import { createObserveModule } from '@nestjs/observe';
import { useInstrument } from '../../support/nest/application.js';

useInstrument(createObserveModule().ObserveInstrument);
await import('./scopes.spec.js');
