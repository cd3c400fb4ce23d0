export * from './audit-log.ts';
export { clipped } from './clipped.ts';
export * from './condition-catalog.ts';
export * from './condition-probes.ts';
export * from './conditions.ts';
export * from './logger.ts';
export * from './metrics/index.ts';
export { quoted } from './quoted.ts';
