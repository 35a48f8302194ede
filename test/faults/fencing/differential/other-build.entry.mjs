// A module hook that loads `nestjs-locked` from the folder in DIFFERENTIAL_BUILD. That build imports its peers from
// this repository, so that the process has one copy of NestJS and of each client.
import { realpathSync } from 'node:fs';
import { register } from 'node:module';
import { pathToFileURL } from 'node:url';
import { isMainThread } from 'node:worker_threads';

const build = pathToFileURL(realpathSync(process.env.DIFFERENTIAL_BUILD)).href;

if (isMainThread) register(import.meta.url);

export function resolve(specifier, context, next) {
  if (/^nestjs-locked($|\/)/.test(specifier))
    return next(specifier, { ...context, parentURL: `${build}/package.json` });
  const isPeer = context.parentURL?.startsWith(`${build}/dist/`) && /^[@\w]/.test(specifier);
  return next(specifier, isPeer ? { ...context, parentURL: import.meta.url } : context);
}
