import { job } from './callers/in-process.js';
import { describeCallers } from './describe-callers.js';

describeCallers([job]);
