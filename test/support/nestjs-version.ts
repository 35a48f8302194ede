import { readFileSync } from 'node:fs';

const { version } = JSON.parse(readFileSync('node_modules/@nestjs/core/package.json', 'utf8')) as { version: string };
const major = Number.parseInt(version);

// See the group `nestjs` in test/versions.mjs. Where the versions differ, a spec asserts what each one does.
export const IS_NESTJS_10 = major === 10;
export const IS_BEFORE_NESTJS_12 = major < 12;
