import type { Mutant } from './mutant.ts';

const schedules = 'services/broker/src/schedules/';
const delivery = `${schedules}partition-delivery.ts`;

/** Wrong rules of scheduled records. */
export const scheduleMutants: readonly Mutant[] = [
  {
    name: 'deliver-before-the-commit',
    file: delivery,
    line: "if (shard.partition.highWatermark <= offset && (await shard.committed()) !== 'committed') return notStored;",
    wrong: '',
    guard: 'D3 D4',
    workload: 'schedules',
  },
  {
    name: 'deliver-without-a-sequence',
    file: delivery,
    line: 'builder.setProducer(this.#producerId as number, 0, this.#sequence);',
    wrong: '',
    guard: 'D3',
    test: 'tests/simulation/schedules/failures.test.ts',
  },
  {
    name: 'ignore-schedule-receipts',
    file: `${schedules}alteration.ts`,
    line: 'const repeated = before?.sequence === sequence ? before : undefined;',
    wrong: 'const repeated = undefined;',
    guard: 'D1 D3 D4',
    test: 'tests/simulation/schedules/failures.test.ts',
  },
  {
    name: 'deliver-by-the-own-clock',
    file: `${schedules}schedule-clock.ts`,
    line: 'if (steadyMs - confirmedMs >= skewMsMax) return Math.min(steadyMs, clock.lastAgreedMs() ?? steadyMs);',
    wrong: 'if (steadyMs > confirmedMs) return steadyMs;',
    guard: 'D2',
    workload: 'schedules',
  },
];
