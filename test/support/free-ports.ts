// A spec can run the flash sale beside its own servers, so both must take their ports from one allocator. That allocator
// is in the sample, which cannot import from test/.
export { freePorts } from '../../sample-app/demos/flash-sale/free-ports.js';
