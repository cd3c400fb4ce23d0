export { workersOf } from './lanes.ts';
export * from './task.ts';
