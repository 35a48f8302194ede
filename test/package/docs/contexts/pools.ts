export { DatabaseModule } from './fencing.js';
