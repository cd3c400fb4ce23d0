const marked = new WeakSet<object>();

/** Marks a serializer that returns new bytes for every value, and so shares no scratch buffer with another one. */
export function withOwnBytes<T extends object>(serializer: T): T {
  marked.add(serializer);
  return serializer;
}

export function mayShareBytes(serializer: object | undefined): boolean {
  return serializer !== undefined && !marked.has(serializer);
}
