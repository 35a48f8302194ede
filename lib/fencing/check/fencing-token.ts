/**
 * A fencing token with the key and backend it belongs to. Every `Lease` implements this interface. Use
 * `parseFencingToken()` for a token received from another process.
 */
export interface FencingToken {
  /** The full lock key, including the namespace. Identifies the row in the fence table. */
  readonly storeKey: string;
  /** Increases with every grant of the key. */
  readonly token: bigint;
  /** The kind of backend that issued the token, such as `redis`. Tokens of different kinds are not comparable. */
  readonly backend: string;
}
