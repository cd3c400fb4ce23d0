const framingBytes = 100;
const headerFramingBytes = 10;

interface Content {
  readonly key?: Uint8Array | null | undefined;
  readonly value?: Uint8Array | null | undefined;
  readonly headers?: Iterable<readonly [string, Uint8Array | null]> | undefined;
}

/** An upper bound of the size of an uncompressed batch with only this record. `max.request.size` applies to it. */
export function bytesOf({ key, value, headers }: Content): number {
  let bytes = framingBytes + (key?.length ?? 0) + (value?.length ?? 0);
  if (headers === undefined) return bytes;
  for (const [name, content] of headers) bytes += headerFramingBytes + 3 * name.length + (content?.length ?? 0);
  return bytes;
}
