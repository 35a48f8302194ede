/** Settles a wait: whether the percentage was reached, or the sale ended before. */
type Settle = (reached: boolean) => void;

/** How far a sale has come, in percent of its stock sold or of its orders answered, whichever is further. */
export class Course {
  private readonly waiting = new Map<Settle, number>();
  private gone = 0;
  private answers = 0;
  private ended = false;

  constructor(
    private readonly stock: number,
    private readonly orders: number,
  ) {}

  /** @returns how many orders have been answered */
  answered(status: number): number {
    this.answers++;
    // An order that failed may have been sold all the same.
    if (status === 201 || status >= 500) this.gone++;
    for (const [settle, percent] of this.waiting) if (this.percent >= percent) this.settle(settle, true);
    return this.answers;
  }

  get isOver(): boolean {
    return this.ended;
  }

  /** Resolves when the sale has come so far; with `false` where it ends before. */
  reaches(percent: number): Promise<boolean> {
    if (this.ended) return Promise.resolve(false);
    if (this.percent >= percent) return Promise.resolve(true);
    return new Promise((resolve) => this.waiting.set(resolve, percent));
  }

  /** The buyers are through. */
  end(): void {
    this.ended = true;
    for (const settle of this.waiting.keys()) this.settle(settle, false);
  }

  private get percent(): number {
    return 100 * Math.max(this.gone / this.stock, this.answers / this.orders);
  }

  private settle(settle: Settle, reached: boolean): void {
    this.waiting.delete(settle);
    settle(reached);
  }
}
