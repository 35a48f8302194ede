// Prints a warning that names its call site. The package is not in node_modules here, so it must recognize its own files.
// Usage: node call-site.child.mjs <folder in dist>
import { resolve } from 'node:path';

const { Locker, memory } = await import(resolve('dist', process.argv[2], 'index.js'));
const locker = new Locker(memory({ singleProcess: true }));

async function payOrder() {
  await locker.using('order:1', () => [Promise.resolve()]);
}

await payOrder();
await locker.close();
