import type { Timer, Timers } from '../clock.ts';

/**
 * The wait for a peer consists of this many consecutive steps. A stall of this process uses up only one of them,
 * however long it lasts, so the process writes its request and reads the response before it blames the peer.
 */
export const peerWaitSteps = 4;

/** Each received byte extends the wait by this time. A response below 2 kB/s thus still times out. */
export const earnedMsPerByte = 0.5;

export interface PeerWait {
  /** The time for which the peer may hold the request before the timeout begins. */
  readonly heldMs?: number;
  /** A counter that grows while either side receives the message. */
  readonly receivedBytes?: () => number;
}

/** Calls `onTimeout` when a peer has had `timeoutMs` to respond (row 121). */
export function afterPeerTimeout(
  timers: Timers,
  timeoutMs: number,
  onTimeout: () => void,
  { heldMs = 0, receivedBytes }: PeerWait = {},
): Timer {
  const stepMs = timeoutMs / peerWaitSteps;
  let leftSteps = peerWaitSteps;
  let seenBytes = receivedBytes?.() ?? 0;
  const step = (addedMs = 0): void => {
    const newBytes = (receivedBytes?.() ?? 0) - seenBytes;
    seenBytes += newBytes;
    leftSteps--;
    if (newBytes > 0) leftSteps = Math.min(peerWaitSteps, leftSteps + (newBytes * earnedMsPerByte) / stepMs);
    if (leftSteps <= 0) onTimeout();
    else timer = timers.after(Math.min(1, leftSteps) * stepMs + addedMs, step);
  };
  // The peer begins to hold the request only after a stall that has delayed its writing.
  let timer = timers.after(stepMs, () => step(heldMs));
  return { cancel: () => timer.cancel() };
}

/** Timers for code whose delays are all waits for a peer. */
export function peerTimers(timers: Timers): Timers {
  return {
    after: (delayMs, callback) => afterPeerTimeout(timers, delayMs, callback),
    nextTurn: (callback) => timers.nextTurn(callback),
  };
}
