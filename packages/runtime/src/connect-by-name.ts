import { type Clock, formatMs, type Timer, type Timers } from './clock.ts';
import type { HostName, Unconfirmed } from './name-cache.ts';
import { type Connection, NetworkError, type RememberedAddressOptions } from './network.ts';

/** A healthy resolver responds within this time, so an outdated address is not even tried. */
const freshWithinMs = 50;

export interface Dialed extends Unconfirmed {
  readonly connection: Connection;
}

export interface Dialer extends RememberedAddressOptions {
  readonly clock: Clock;
  readonly timers: Timers;
  /** The time limit for the lookup and the connection together. */
  readonly timeoutMs: number;
  /** Connects to one of the addresses. The signal aborts when they have turned out to be outdated. */
  dial(addresses: readonly string[], leftMs: number, signal: AbortSignal): Promise<Dialed>;
  /** Converts the failure of a lookup. */
  errorOf(cause: Error): NetworkError;
}

/**
 * Connects to a name whose lookup has been requested. The last known addresses are used if the lookup is slow or fails.
 * If it then returns other addresses, the attempt starts again with those, or the connection is closed.
 */
export function connectByName(name: HostName, dialer: Dialer): Promise<Connection> {
  const { clock, timers, timeoutMs, lookupWaitMs = freshWithinMs, addressAgeMsMax = Number.POSITIVE_INFINITY } = dialer;
  const startMs = clock.monotonicMs();
  const usable = (): readonly string[] | undefined =>
    isConfirmed(name) || startMs - name.resolvedMs <= addressAgeMsMax ? name.addresses : undefined;
  let timer: Timer | undefined;
  let attempt: { readonly addresses: readonly string[]; readonly outdated: AbortController } | undefined;
  return new Promise((resolve, reject) => {
    const stopWaiting = (): void => {
      timer?.cancel();
      name.waiters.delete(advance);
    };
    const fail = (error: unknown): void => {
      stopWaiting();
      reject(error);
    };
    const dial = (addresses: readonly string[]): void => {
      attempt = { addresses, outdated: new AbortController() };
      const { signal } = attempt.outdated;
      const waitedMs = clock.monotonicMs() - startMs;
      const onConnection = (dialed: Dialed): void => {
        stopWaiting();
        const isRemembered = !isConfirmed(name) && name.resolvedMs <= startMs;
        if (isRemembered) dialer.onRemembered?.();
        if (isRemembered && startMs >= name.trustedUntilMs) {
          name.unconfirmed = [...name.unconfirmed.filter((one) => one.isOpen()), dialed];
        }
        resolve(dialed.connection);
      };
      // Only a stall of this process can have taken more than the whole time.
      dialer.dial(addresses, waitedMs > timeoutMs ? timeoutMs : timeoutMs - waitedMs, signal).then(
        (dialed) => (signal.aborted ? dialed.close() : onConnection(dialed)),
        (error) => signal.aborted || fail(explained(error, name, clock.monotonicMs(), waitedMs)),
      );
    };
    const advance = (): void => {
      timer?.cancel();
      const { error, requestedMs } = name;
      const addresses = usable();
      if (attempt !== undefined && isSameSet(attempt.addresses, addresses ?? [])) return;
      attempt?.outdated.abort();
      if (addresses !== undefined) dial(addresses);
      else if (requestedMs === undefined) fail(dialer.errorOf(error as Error));
      else fail(new NetworkError('timeout', dialer.errorOf(new Error(problemOf(name, clock.monotonicMs()))).message));
    };
    if (name.requestedMs === undefined) return advance();
    name.waiters.add(advance);
    const graceMs = Math.min(timeoutMs / 4, Math.max(0, name.requestedMs + lookupWaitMs - startMs));
    timer = timers.after(usable() === undefined ? timeoutMs : graceMs, advance);
  });
}

/** Whether the latest lookup has returned the addresses. */
function isConfirmed({ requestedMs, error }: HostName): boolean {
  return requestedMs === undefined && error === undefined;
}

function isSameSet(a: readonly string[], b: readonly string[]): boolean {
  return a.length === b.length && a.every((one) => b.includes(one));
}

function problemOf({ host, requestedMs, error }: HostName, nowMs: number): string | undefined {
  if (requestedMs === undefined) return error && `the DNS lookup of ${host} has failed (${error.message})`;
  return `the DNS lookup of ${host} is slow (no response after ${formatMs(nowMs - requestedMs)})`;
}

/** Names the lookup if the address may be outdated, or if the lookup has used much of the time. */
function explained(error: unknown, name: HostName, nowMs: number, waitedMs: number): unknown {
  if (!(error instanceof NetworkError)) return error;
  const isOutdated = name.requestedMs === undefined || nowMs - name.requestedMs >= freshWithinMs;
  const problem = isOutdated ? problemOf(name, nowMs) : undefined;
  if (problem !== undefined) error.message += `; the last known address was used, because ${problem}`;
  else if (error.code === 'timeout' && waitedMs > 2 * freshWithinMs) {
    error.message += `; the DNS lookup of ${name.host} was slow (${formatMs(waitedMs)})`;
  }
  // Callers do not retry a wrong certificate, but this one may belong to the new owner of the address.
  return problem !== undefined && error.code === 'tls' ? new NetworkError('unreachable', error.message) : error;
}
