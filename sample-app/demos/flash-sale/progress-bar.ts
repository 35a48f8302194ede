import type { SaleTotals } from './sale-admin.service.js';
import { type Figures, type ProgressBar, startProgressBar } from '../harness/progress-bar.js';

export interface SaleProgressBar extends ProgressBar {
  setCompleted(orders: number): void;
}

/** Shows the number of completed orders, and the current totals from the database. */
export function startSaleProgressBar(
  title: string,
  total: number,
  readTotals: () => Promise<SaleTotals>,
): SaleProgressBar {
  const format = `${title.padEnd(19)} {bar} sold {sold} · left {left} · waiting {waiting}`;
  let done = 0;
  const readFigures = async (): Promise<Figures> => {
    const { sold, left } = await readTotals();
    return { done, sold, left, waiting: total - done };
  };

  const bar = startProgressBar(format, total, { done, sold: 0, left: '-', waiting: total }, readFigures);
  return { setCompleted: (orders) => (done = orders), stop: () => bar.stop() };
}
