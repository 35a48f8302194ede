// Preload with `node --import`. Makes the packages listed in the HIDDEN environment variable look uninstalled to
// `import` and `require`.
import Module from 'node:module';

const hidden = (process.env.HIDDEN ?? '').split(' ');

// Built-in modules can be hidden too.
const { getBuiltinModule } = process;
process.getBuiltinModule = (name) => (hidden.includes(name) ? undefined : getBuiltinModule(name));

function throwIfHidden(specifier, code) {
  // TypeORM also requires drivers by their full path.
  if (hidden.includes(specifier.split('/node_modules/').at(-1)))
    throw Object.assign(new Error(`Cannot find package '${specifier}'`), { code });
}

/** A module resolution hook. If Node runs hooks in a separate thread, it loads this file a second time there. */
export function resolve(specifier, context, next) {
  throwIfHidden(specifier, context.conditions.includes('import') ? 'ERR_MODULE_NOT_FOUND' : 'MODULE_NOT_FOUND');
  return next(specifier, context);
}

if (Module.registerHooks) {
  Module.registerHooks({ resolve });
} else if (new URL(import.meta.url).searchParams.get('hook') === null) {
  // In Node 20, hooks only apply to `import`, so `require` is patched.
  Module.register(`${import.meta.url}?hook`);
  const load = Module._load;
  Module._load = function (request, ...rest) {
    throwIfHidden(request, 'MODULE_NOT_FOUND');
    return load.call(this, request, ...rest);
  };
}
