/** A reason to refuse a key that a correct program may nevertheless use. */
export interface KeyProblem {
  readonly id: 'key-spelling' | 'key-record-missing-value';
  /** Completes the sentence "The key …". It must not contain the key, because it can reach a client. */
  readonly description: string;
  /** Without the namespace. */
  readonly key: string;
}
