/** The `cause` of a LockAbortedError whose HTTP client no longer waits for the response. */
export class DisconnectError extends Error {
  /** @param wasAnswered whether the client has got a response from other code, and so knows what became of its request */
  constructor(readonly wasAnswered: boolean) {
    super(wasAnswered ? 'The response has already been sent.' : 'The client disconnected.');
  }
}
