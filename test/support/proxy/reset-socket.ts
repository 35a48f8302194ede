import type { Socket } from 'node:net';

/** Destroys the socket so that the peer sees "connection reset by peer". */
export function reset(socket: Socket): void {
  if (socket.destroyed) return;
  // A socket that is already ending cannot be reset, and would stay open forever.
  if (socket.writableEnded) socket.destroy();
  else socket.resetAndDestroy();
}
