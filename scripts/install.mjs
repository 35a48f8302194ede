// The first step of every npm script that has to work on a fresh clone.
import './support/node-version.mjs';
import { install } from './support/install.ts';
import { main } from './support/script.ts';
import { stage } from './support/stage.ts';

await main(() => stage('install', install));
