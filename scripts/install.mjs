// @ts-check
// The first step of every npm script that has to work on a fresh clone. It is JavaScript, so that an older Node gets as
// far as the version check.
import './support/node-version.mjs';

const { install } = await import('./support/install.ts');
const { main } = await import('./support/script.ts');
const { stage } = await import('./support/stage.ts');

await main(() => stage('install', install));
