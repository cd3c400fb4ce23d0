// The entry for Streams and Connect of the same version. It is not a public interface. The SDK recognizes the errors of
// a runtime by their classes, so Streams must not bundle a runtime of its own.
export { createClientRuntime } from '@naru/runtime/node';
export type { Mark, PartitionProgress } from './consumer/partition-progress.ts';
export { EventLoopShare } from './rules/event-loop-share.ts';
export { Lifetime } from './rules/lifetime.ts';
export { copyOfBytes, copyOfContent, mayShareBytes, withOwnBytes } from './rules/own-bytes.ts';
export { isObservable, ReturnedGeneratorError, returnedWork } from './rules/returned-work.ts';
