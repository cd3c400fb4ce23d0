import type { Component } from '../rules.ts';

export const sdk: Component = {
  kinds: ['producer', 'transactions', 'schedules', 'records', 'batches', 'run', 'mixed', 'exactly-once', 'worker'],
  surface: () => [],
  entryPoints: {},
};
