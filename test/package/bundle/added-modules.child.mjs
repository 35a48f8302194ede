// Prints the URL of each module that importing the package adds to those of NestJS.
import { Session } from 'node:inspector/promises';

const urls = new Set();
const session = new Session();
session.connect();
await import('@nestjs/common');
await import('@nestjs/core');
// The debugger reports the loaded scripts when it starts, so only later ones reach the listener.
await session.post('Debugger.enable');
session.on('Debugger.scriptParsed', ({ params }) => urls.add(params.url));
await import('nestjs-locked');
session.disconnect();
console.log([...urls].filter((url) => url.startsWith('file:')).join('\n'));
