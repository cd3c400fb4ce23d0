// Bytes that cross between Naru and an application's code belong to one side. The other side takes a copy.

const marked = new WeakSet<object>();

/** Marks a serializer that returns new bytes for every value, and so shares no scratch buffer with another one. */
export function withOwnBytes<T extends object>(serializer: T): T {
  marked.add(serializer);
  return serializer;
}

/** Whether the result of the serializer must be copied before any serializer runs again. */
export function mayShareBytes(serializer: object | undefined): boolean {
  return serializer !== undefined && !marked.has(serializer);
}

export function copyOfBytes(bytes: Uint8Array | null): Buffer | null {
  return bytes && Buffer.from(bytes);
}

/** The parts of a record that deserializers and handlers can change in place. */
export interface Content<Bytes extends Uint8Array = Buffer> {
  readonly key: Bytes | null;
  readonly value: Bytes | null;
  readonly headers: readonly (readonly [name: string, value: Bytes | null])[];
}

/** A retry and a dead letter get the original record only if it was copied before the first attempt. */
export function copyOfContent({ key, value, headers }: Content<Uint8Array>): Content {
  return {
    key: copyOfBytes(key),
    value: copyOfBytes(value),
    headers: headers.map(([name, bytes]) => [name, copyOfBytes(bytes)]),
  };
}
