/** How a transfer is made. */
export type Way = 'unlocked' | 'locked';

/** What an instance is asked for. */
export interface Transfer {
  readonly number: number;
  readonly way: Way;
  readonly from: string;
  readonly to: string;
  readonly cents: number;
}

/** What came of the transfer with that number. */
export interface Answer {
  readonly number: number;
  /** `declined`: there was not enough money. `cutOff`: the lock was lost, so nothing was written. */
  readonly outcome: 'made' | 'declined' | 'cutOff' | 'failed';
  /** Why it has failed. */
  readonly reason?: string;
}
