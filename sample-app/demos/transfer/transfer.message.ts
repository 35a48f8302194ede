/** Selects the service that performs a transfer. */
export type Variant = 'unlocked' | 'locked';

/** A transfer request from the demo runner to an instance. */
export interface Transfer {
  readonly number: number;
  readonly variant: Variant;
  readonly from: string;
  readonly to: string;
  readonly cents: number;
}

/** The reply to the transfer with the same `number`. */
export interface TransferReply {
  readonly number: number;
  /** `declined`: the balance was too low. `cutOff`: an injected fault interrupted the transfer. */
  readonly outcome: 'made' | 'declined' | 'cutOff' | 'failed';
  /** The error message, if the transfer threw. */
  readonly reason?: string;
}
