// The names of the options in `options.ts`, for the checks at run time.
export const named = ['name'];
export const concurrent = [...named, 'concurrency'];
export const grouped = [...named, 'key', 'value'];
export const consumed = [...grouped, 'timestamp', 'offsetReset'];
export const produced = [...grouped, 'partitioner'];
export const repartitioned = [...produced, 'partitions'];
export const processed = [...grouped, 'concurrency', 'stores'];
export const storeOptions = ['store', 'caching', 'logging', 'historyRetention'];
export const stored = [...grouped, ...storeOptions];
/** `historyRetention` is included, because the windowed layouts reject it with a more specific message. */
export const storedWindows = [...stored, 'retention'];
