import type { Books } from '../../app/orders/stock.service.js';
import { type Figures, type Progress, showProgress } from '../harness/progress.js';

export interface SaleProgress extends Progress {
  answered(orders: number): void;
}

/** How many orders are answered, and what the books say. */
export function showSale(title: string, total: number, read: () => Promise<Books>): SaleProgress {
  const format = `${title.padEnd(17)} {bar} sold {sold} · left {left} · waiting {waiting}`;
  let done = 0;
  const look = async (): Promise<Figures> => {
    const { sold, left } = await read();
    return { done, sold, left, waiting: total - done };
  };
  const bar = showProgress(format, total, { done, sold: 0, left: '-', waiting: total }, look);
  return { answered: (orders) => (done = orders), stop: () => bar.stop() };
}
