import type { Runtime } from '@naru/runtime';

/** Returns an identity function that takes `costMs` on the clock of the returned runtime, and no real time. */
export function slowFunction(base: Runtime, costMs: number) {
  /** `blockedMsMax` is the longest time that the calls have taken in one turn of the event loop. */
  const calls = { count: 0, blockedMsMax: 0 };
  let blockedMs = 0;
  const slow = <Value>(value: Value): Value => {
    if (blockedMs === 0)
      base.timers.nextTurn(() => {
        blockedMs = 0;
      });
    blockedMs += costMs;
    calls.count++;
    calls.blockedMsMax = Math.max(calls.blockedMsMax, blockedMs);
    return value;
  };
  const clock = {
    monotonicMs: () => base.clock.monotonicMs() + calls.count * costMs,
    wallMs: () => base.clock.wallMs() + calls.count * costMs,
  };
  return { runtime: { ...base, clock }, slow, calls };
}
