// Preload with `node --import`. Makes the packages listed in the HIDDEN environment variable look uninstalled to
// `import` and `require`.
import { registerHooks } from 'node:module';

const hidden = (process.env.HIDDEN ?? '').split(' ');

// Built-in modules can be hidden too.
const { getBuiltinModule } = process;
process.getBuiltinModule = (name) => (hidden.includes(name) ? undefined : getBuiltinModule(name));

registerHooks({
  resolve(specifier, context, next) {
    // TypeORM also requires drivers by their full path.
    if (!hidden.includes(specifier.split('/node_modules/').at(-1))) return next(specifier, context);

    const code = context.conditions.includes('import') ? 'ERR_MODULE_NOT_FOUND' : 'MODULE_NOT_FOUND';
    throw Object.assign(new Error(`Cannot find package '${specifier}'`), { code });
  },
});
