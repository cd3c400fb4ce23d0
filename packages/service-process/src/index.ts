export * from './arguments.ts';
export { PolicyWatch } from './policy-watch.ts';
export { measureProcess, type ProcessLoad } from './process-metrics.ts';
export { ProcessorMeter } from './processor-meter.ts';
export * from './run-service.ts';
export * from './writable-directory.ts';
