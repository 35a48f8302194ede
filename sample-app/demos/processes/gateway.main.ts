import 'reflect-metadata';
import { serve } from '../shop/serve.js';
import { GatewayModule } from './gateway.module.js';

// A worker that dies is no error here: its requests go to the next one. So the client's log of it is left out.
await serve(GatewayModule, ['fatal']);
