// Preload with `node --import`. Appends every specifier passed to `import` or `require` to the file that the LOADS
// environment variable names.
import { appendFileSync } from 'node:fs';
import Module from 'node:module';

const record = (specifier) => appendFileSync(process.env.LOADS, `${specifier}\n`);

/** A module resolution hook. If Node runs hooks in a separate thread, it loads this file a second time there. */
export function resolve(specifier, context, next) {
  record(specifier);
  return next(specifier, context);
}

if (Module.registerHooks) {
  Module.registerHooks({ resolve });
} else if (new URL(import.meta.url).searchParams.get('hook') === null) {
  // In Node 20, hooks only apply to `import`, so `require` is patched.
  Module.register(`${import.meta.url}?hook`);
  const load = Module._load;
  Module._load = function (request, ...rest) {
    record(request);
    return load.call(this, request, ...rest);
  };
}
