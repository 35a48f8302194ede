// The first step of every npm script that has to work on a fresh clone.
import './support/node-version.mjs';
import { install } from './support/install.mjs';
import { main } from './support/script.mjs';
import { stage } from './support/stage.mjs';

await main(() => stage('install', install));
