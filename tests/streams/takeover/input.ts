import type { ProducerRecord } from '@naru/client';
import fc from 'fast-check';

export const inputTopics = ['lines', 'views', 'clicks', 'customers', 'orders'] as const;

const secondsPerPhase = 200;
const customers = 12;
/** Recent, so that retention deletes nothing. A multiple of the window size, so that every run has the same windows. */
const startMs = 70_000 * Math.floor((Date.now() - 3_600_000) / 70_000);

/**
 * The records of phase 0, 1 or 2. Windows, sessions and joins are open where a phase ends. No two records have the same
 * timestamp, so a task has only one order in which it can take them.
 */
export function inputOf(phase: number): ProducerRecord[] {
  const draws = fc.sample(fc.noBias(fc.nat(1_000_000)), { seed: phase + 1, numRuns: 12 * secondsPerPhase });
  const below = (limit: number): number => (draws.pop() as number) % limit;
  const records: ProducerRecord[] = [];
  for (let second = phase * secondsPerPhase; second < (phase + 1) * secondsPerPhase; second++) {
    const add = (topic: (typeof inputTopics)[number], key: string, value: string | null): void => {
      records.push({ topic, key, value, timestamp: startMs + 1_000 * second + inputTopics.indexOf(topic) });
    };
    add('lines', `line${second}`, `word${below(30)} word${below(30)} wört${below(5)}`);
    add('views', `customer${below(customers)}`, `view${second}`);
    add('clicks', `customer${below(customers)}`, `click${second}`);
    // Each phase changes fewer customers, so the final table has rows from all phases.
    if (second % 5 === 0) add('customers', `customer${below(customers - 4 * phase)}`, `address${second}`);
    add('orders', `order${below(300)}`, below(10) === 0 ? null : `customer${below(customers)} item${second}`);
  }
  return records;
}
