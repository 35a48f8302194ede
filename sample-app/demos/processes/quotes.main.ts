import 'reflect-metadata';
import { serve } from '../shop/serve.js';
import { QuotesModule } from './quotes.module.js';

await serve(QuotesModule);
