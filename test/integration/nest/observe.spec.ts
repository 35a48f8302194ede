/* The same specs again, with the tracing that `nest new` adds to a project. */
import { createObserveModule } from '@nestjs/observe';
import { bootUnder } from './support.js';

bootUnder(createObserveModule().ObserveInstrument);
await import('./scopes.spec.js');
