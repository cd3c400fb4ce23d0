// A socket is equally silent whether a statement is slow or a proxy has stopped forwarding. Only the server can tell.
import type { Socket } from 'node:net';

/** The server's side of a session, which each call reaches over a new connection. */
export interface Backend {
  /** Whether it executes a statement or waits for a lock, and does not wait for its client. */
  isWorking(): Promise<boolean>;
  /** Ends its transaction, for whose locks the next session would wait. */
  end(): Promise<unknown>;
}

/**
 * Waits for the server's answer. If the socket is silent for too long while the backend is not working, it is closed,
 * which fails the driver's call. The backend is asked after half of the time, so that an answer that it has just
 * finished can still arrive.
 */
export async function answered<T>(
  socket: Socket,
  timeoutMs: number,
  answer: Promise<T>,
  backend?: Backend,
): Promise<T> {
  const halfMs = Math.ceil(timeoutMs / 2);
  let isAnswered = false;
  /** The bytes that had arrived when the backend was not working, or when it could not be asked. */
  let doubt: { readonly bytes: number; readonly error: Error | undefined } | undefined;
  const check = async (): Promise<void> => {
    const bytes = socket.bytesRead;
    if (doubt?.bytes === bytes) {
      const { error } = doubt;
      const cause = error
        ? `, and the server cannot be asked why (${error.message}): if the statement needs longer, raise query.timeout.ms`
        : ', although the server is not working on the statement: check the network, or raise query.timeout.ms';
      if (!error) await backend?.end().catch(() => {});
      socket.destroy(new Error(`no answer for ${timeoutMs} ms${cause}`));
      return;
    }
    const state = await backend?.isWorking().catch((error: Error) => error);
    doubt = state === true ? undefined : { bytes, error: state || undefined };
    if (!isAnswered) socket.setTimeout(halfMs).once('timeout', check);
  };
  socket.setTimeout(halfMs).once('timeout', check);
  try {
    return await answer;
  } finally {
    isAnswered = true;
    socket.setTimeout(0).off('timeout', check);
  }
}
