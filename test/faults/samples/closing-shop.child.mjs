// Restarts a worker just after the shop has closed. This process only exits once all its child processes have exited.
import { Shop } from '../../../dist/sample-app/demos/flash-sale/shop.js';

const shop = await Shop.open(2);
await shop.close();
await shop.killWorker({ isOver: false });
console.log('closed');
