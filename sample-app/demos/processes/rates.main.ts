import 'reflect-metadata';
import { serve } from '../shop/serve.js';
import { RatesModule } from './rates.module.js';

await serve(RatesModule);
