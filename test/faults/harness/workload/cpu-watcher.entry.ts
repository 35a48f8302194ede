/** The entry point of a CPU watcher. It only sleeps and wakes, so a late timer shows that its CPU was unavailable. */
import { Recorder } from '../history/recorder.js';
import { watchClocks } from './monitor-process.js';

/**
 * The scheduler runs a mostly idle process within a few ms, even under load. A longer delay means that the CPU was
 * unavailable.
 */
const MIN_DELAY_MS = 50;

const [path = '', name = ''] = process.argv.slice(2);
watchClocks(new Recorder(path, name), MIN_DELAY_MS);
// Stay alive until the harness disconnects.
process.on('message', () => undefined).on('disconnect', () => process.exit());
