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
    known: { seed: 4_000_000_002 },
  },
  {
    name: 'deliver-without-a-sequence',
    file: delivery,
    line: 'builder.setProducer(this.#producerId as number, 0, this.#sequence);',
    wrong: '',
    guard: 'D3',
    known: { seed: 4_000_000_003 },
  },
  {
    name: 'ignore-schedule-receipts',
    file: `${schedules}alteration.ts`,
    line: 'const repeated = before?.sequence === sequence ? before : undefined;',
    wrong: 'const repeated = undefined;',
    guard: 'D1 D3 D4',
    known: { seed: 4_000_000_003 },
  },
  {
    name: 'deliver-by-the-own-clock',
    file: `${schedules}schedule-clock.ts`,
    line: 'if (steadyMs - confirmedMs >= skewMsMax) return steadyMs;',
    wrong: 'if (steadyMs > confirmedMs) return steadyMs;',
    guard: 'D2',
    known: { seed: 4_000_000_001 },
  },
];
