// What `naru verify` needs. It is a part of Connect, because it shares the rules of mirrors and the SQL dialects.
export { matcher } from '../connectors/mirror/settings.ts';
export { taskClock } from '../tasks/task-clock.ts';
export { compareBeforeMove } from './before-move.ts';
export { compareClusters } from './clusters.ts';
export type { ComparisonOptions, Findings } from './comparison.ts';
export type { TableAddress } from './table-reader.ts';
export { compareTables } from './tables.ts';
