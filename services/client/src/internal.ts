// The entry for Streams, Connect and the tools of the same version. It is not a public interface. The SDK recognizes
// the errors of a runtime by their classes, so Streams must not bundle a runtime of its own.
export { createClientRuntime } from '@naru/runtime/node';
export * from './admin/hanging-transactions.ts';
export { deletionImpact, removalImpact, resetImpact } from './admin/impact/group-impact.ts';
export { retentionImpact, type SettingsChange } from './admin/impact/retention-impact.ts';
export { cutAt, extentsOf, lengthOf, type Span, upTo } from './admin/impact/spans.ts';
export { describeRebalanceGoal } from './admin/rebalance/plan-summary.ts';
export { defaultRebalanceThrottle } from './admin/rebalance/rebalancer.ts';
export { clientSettings } from './config.ts';
export type { Mark, PartitionProgress } from './consumer/partition-progress.ts';
export { standardErrorLogger } from './logger.ts';
export { EventLoopShare } from './rules/event-loop-share.ts';
export { Lifetime } from './rules/lifetime.ts';
export { copyOfBytes, copyOfContent, mayShareBytes, withOwnBytes } from './rules/own-bytes.ts';
export { isObservable, ReturnedGeneratorError, returnedWork } from './rules/returned-work.ts';
export { serdeNamed } from './serialization/serde-names.ts';
