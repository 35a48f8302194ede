export * from './manual-control.js';
