import { readFileSync } from 'node:fs';

const { version } = JSON.parse(readFileSync('node_modules/@nestjs/core/package.json', 'utf8')) as { version: string };

/** True in `npm run test:nestjs-11`. Where the versions differ, a spec asserts what each one does. */
export const IS_NESTJS_11 = version.startsWith('11.');
