/** A worker is replaced when the shop has just closed; this process ends when nobody of the shop is left. */
import { Shop } from '../../../dist/sample-app/demos/flash-sale/shop.js';

const shop = await Shop.open(2);
await shop.close();
await shop.killWorker({ isOver: false });
console.log('closed');
