import { express, fastify, sse } from './callers/http.js';
import { describeCallers } from './describe-callers.js';

describeCallers([express, fastify, sse]);
