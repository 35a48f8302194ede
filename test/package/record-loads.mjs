// Preload with `node --import`. Appends every specifier passed to `import` or `require` to the file that the LOADS
// environment variable names.
import { appendFileSync } from 'node:fs';
import { registerHooks } from 'node:module';

registerHooks({
  resolve(specifier, context, next) {
    appendFileSync(process.env.LOADS, `${specifier}\n`);
    return next(specifier, context);
  },
});
