// redlock is installed, but its `exports` do not expose its type declarations.
export { default } from '../../../../node_modules/redlock/dist/index.js';
