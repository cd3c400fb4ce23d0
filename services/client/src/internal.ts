// The entry for `@naru/streams` of the same version. It is not a public interface. The SDK recognizes the errors of a
// runtime by their classes, so Streams must not bundle a runtime of its own.
export { createClientRuntime } from '@naru/runtime/node';
