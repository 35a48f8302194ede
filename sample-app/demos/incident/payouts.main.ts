import 'reflect-metadata';
import { Logger } from '@nestjs/common';
import { PayoutsModule } from './service/payouts.module.js';
import { sendToParent } from '../harness/parent.js';
import { serve } from '../harness/serve.js';

await serve(PayoutsModule);

// From now on, the parent prints the warnings and errors of this process, with the instance's name.
const forward = (message: unknown): void => void sendToParent({ logged: String(message) });
Logger.overrideLogger({ log: () => undefined, warn: forward, error: forward, fatal: forward });
