import { setTimeout as delay } from 'node:timers/promises';

/**
 * Calls `action` `count` times at a fixed rate, with the time at which each call was due. So a stall of the sender is
 * part of the latencies instead of lowering the rate (coordinated omission).
 */
export async function atRate(count: number, perSecond: number, action: (dueMs: number) => void): Promise<void> {
  const startedAtMs = performance.now();
  for (let i = 0; i < count; ) {
    const due = Math.min(count, Math.floor(((performance.now() - startedAtMs) * perSecond) / 1000) + 1);
    for (; i < due; i++) action(startedAtMs + (i * 1000) / perSecond);
    await delay(1);
  }
}
