/** Entry of a process that does nothing on its processor but sleep and wake: when it wakes late, there was none. */
import { Recorder } from '../history/recorder.js';
import { watchClocks } from './watch-itself.js';

/** Whoever sleeps nearly all the time comes before all others that are ready to run, within some ms. */
const TAKEN_MS = 50;

const [path = '', name = ''] = process.argv.slice(2);
watchClocks(new Recorder(path, name), TAKEN_MS);
// Stays as long as the laboratory does.
process.on('message', () => undefined).on('disconnect', () => process.exit());
