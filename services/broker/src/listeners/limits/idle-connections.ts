/** A connection that is closed when it is idle for too long. */
export interface IdleConnection {
  /** Milliseconds since the last complete request or response; 0 while the connection is in use. */
  idleMs(nowMs: number): number;
  /** `reason` is logged. */
  close(reason: string): void;
}

const checkIntervalMsMax = 10_000;

/** Interval of `closeIdleConnections`: a quarter of the limit, but at most ten seconds. */
export function idleCheckIntervalMs(idleMsMax: number): number {
  return Math.min(checkIntervalMsMax, Math.max(1, idleMsMax / 4));
}

/**
 * Closes connections of Kafka's protocol that have been idle for `connections.max.idle.ms`. The RPC server does the
 * same for gRPC connections, in `packages/rpc/src/stream/idle-timeout.ts`.
 */
export function closeIdleConnections(connections: Iterable<IdleConnection>, idleMsMax: number, nowMs: number): void {
  for (const connection of [...connections]) {
    if (connection.idleMs(nowMs) >= idleMsMax) connection.close('idle');
  }
}
