import { directCall, eventListener, lateSubscriber } from './callers/in-process.js';
import { describeCallers } from './describe-callers.js';

describeCallers([directCall, eventListener, lateSubscriber]);
