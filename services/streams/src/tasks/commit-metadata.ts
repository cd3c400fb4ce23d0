// The metadata that is committed with each offset. It has Java's format, so stream time survives a restart in either
// language.

export interface CommitMetadata {
  readonly partitionTime: number;
  /** The metadata of processors, such as the last window that they emitted. */
  readonly processors: ReadonlyMap<string, number>;
}

const version = 2;
const nothing: CommitMetadata = { partitionTime: -1, processors: new Map() };

export function encodeCommitMetadata({ partitionTime, processors }: CommitMetadata): string {
  const parts = [Buffer.of(version), int64(partitionTime)];
  if (processors.size > 0) parts.push(int32(processors.size));
  for (const [name, value] of processors) parts.push(int32(Buffer.byteLength(name)), Buffer.from(name), int64(value));
  return Buffer.concat(parts).toString('base64');
}

/** Other metadata, such as that written by tools that reset offsets, is treated as empty. */
export function decodeCommitMetadata(text: string): CommitMetadata {
  const bytes = Buffer.from(text, 'base64');
  if (bytes.length < 9 || (bytes[0] !== 1 && bytes[0] !== version)) return nothing;
  const partitionTime = Number(bytes.readBigInt64BE(1));
  const processors = new Map<string, number>();
  for (let position = 13; position + 4 <= bytes.length; ) {
    const nameEnd = position + 4 + bytes.readUInt32BE(position);
    if (nameEnd + 8 > bytes.length) return nothing;
    processors.set(bytes.toString('utf8', position + 4, nameEnd), Number(bytes.readBigInt64BE(nameEnd)));
    position = nameEnd + 8;
  }
  return [partitionTime, ...processors.values()].every(Number.isSafeInteger) ? { partitionTime, processors } : nothing;
}

/** The value may be negative, unlike the timestamps in keys. */
function int64(value: number): Buffer {
  const bytes = Buffer.alloc(8);
  bytes.writeBigInt64BE(BigInt(value));
  return bytes;
}

function int32(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeInt32BE(value);
  return bytes;
}
