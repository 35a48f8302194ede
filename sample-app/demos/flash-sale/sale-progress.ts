/** Resolves a wait: `true` if the percentage was reached, `false` if the sale ended first. */
type Settle = (reached: boolean) => void;

/** Tracks the progress of a sale: the percentage of stock sold or of orders completed, whichever is higher. */
export class SaleProgress {
  private readonly waiters = new Map<Settle, number>();
  private possiblySold = 0;
  private responses = 0;
  private ended = false;

  constructor(
    private readonly stock: number,
    private readonly orders: number,
  ) {}

  /** Records a response, and returns the number of responses so far. */
  recordResponse(status: number): number {
    this.responses++;
    // An order that failed with a server error may still have been saved.
    if (status === 201 || status >= 500) this.possiblySold++;
    for (const [settle, percent] of this.waiters) if (this.percent >= percent) this.settle(settle, true);
    return this.responses;
  }

  get isOver(): boolean {
    return this.ended;
  }

  /** Resolves to `true` when the sale reaches the percentage, or to `false` if the sale ends first. */
  waitForPercent(percent: number): Promise<boolean> {
    if (this.ended) return Promise.resolve(false);
    if (this.percent >= percent) return Promise.resolve(true);
    return new Promise((resolve) => this.waiters.set(resolve, percent));
  }

  /** Marks the sale as finished, and resolves the remaining waits. */
  end(): void {
    this.ended = true;
    for (const settle of this.waiters.keys()) this.settle(settle, false);
  }

  private get percent(): number {
    return 100 * Math.max(this.possiblySold / this.stock, this.responses / this.orders);
  }

  private settle(settle: Settle, reached: boolean): void {
    this.waiters.delete(settle);
    settle(reached);
  }
}
