import { int32 } from '../serialization/int64.ts';
// The metadata that is committed with each offset. It has Java's format, so stream time survives a restart in either
// language.

/** States that the records before the offset `end` are processed, up to this time and, at this time, this offset. */
export interface Cut {
  readonly end: number;
  readonly time: number;
  readonly offset: number;
}

export interface CommitMetadata {
  readonly partitionTime: number;
  /** The metadata of processors, such as the last window that they emitted. */
  readonly processors: ReadonlyMap<string, number>;
  /** The progress of the task in the merged topics that the partition feeds. The default is `partitionTime`. */
  readonly written?: ReadonlyMap<string, number> | undefined;
  /** The processed records after the committed offset of a merged topic. */
  readonly merged?: ReadonlyMap<string, readonly Cut[]> | undefined;
  /** The signatures of the task's topics with generated names, by the hash of the name. */
  readonly signatures?: ReadonlyMap<number, number> | undefined;
}

const version = 2;
const nothing: CommitMetadata = { partitionTime: -1, processors: new Map() };
// Naru's own fields are stored as entries of processors, which Java copies but ignores.
const cutsName = /^naru cuts (\S+)((?: \d{1,16},-?\d{1,16},\d{1,16})+)$/;
const writtenName = /^naru written (\S+) (-?\d+)$/;
const signatureName = /^naru sig (\d{1,10})$/;
/** Stored by 0.6.0 to 0.9.1, and dropped here so that it is not taken for the entry of a processor. */
const obsoleteName = 'naru progress';
/** The default of `offset.metadata.max.bytes` before Base64, less a margin. */
const bytesMax = 3_072 - 512;

/** Returns the progress in a merged topic, given the metadata of a partition that feeds the topic. */
export function progressIn({ written, partitionTime }: CommitMetadata, topic: string): number {
  return written?.get(topic) ?? partitionTime;
}

export function encodeCommitMetadata({ partitionTime, written, merged, ...rest }: CommitMetadata): string {
  const processors = new Map(rest.processors);
  for (const [topic, cuts] of merged ?? [])
    processors.set(`naru cuts ${topic} ${cuts.map(({ end, time, offset }) => [end, time, offset]).join(' ')}`, 0);
  let bytes = [...processors.keys()].reduce((sum, name) => sum + entryBytes(name), 13);
  for (const [topic, time] of written ?? []) {
    if (time === partitionTime) continue;
    const name = `naru written ${topic} ${partitionTime}`;
    bytes += entryBytes(name);
    // The default is right for ordered input, whereas a refused commit would stop the application.
    if (bytes <= bytesMax) processors.set(name, time);
  }
  for (const [key, signature] of rest.signatures ?? []) {
    const name = `naru sig ${key}`;
    bytes += entryBytes(name);
    if (bytes <= bytesMax) processors.set(name, signature);
  }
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
  return [partitionTime, ...processors.values()].every(Number.isSafeInteger)
    ? withOwnFields(partitionTime, processors)
    : nothing;
}

function withOwnFields(partitionTime: number, entries: ReadonlyMap<string, number>): CommitMetadata {
  const [processors, merged] = [new Map<string, number>(), new Map<string, Cut[]>()];
  const [written, signatures] = [new Map<string, number>(), new Map<number, number>()];
  const cutOf = (text: string): Cut => {
    const [end = 0, time = 0, offset = 0] = text
      .split(',')
      .map((one) => Math.min(Number(one), Number.MAX_SAFE_INTEGER) || 0);
    return { end, time: Math.max(-1, time), offset };
  };
  for (const [name, value] of entries) {
    const [, topic, cuts = ''] = cutsName.exec(name) ?? [];
    const [, target, asOf] = writtenName.exec(name) ?? [];
    const [, key] = signatureName.exec(name) ?? [];
    if (topic !== undefined) merged.set(topic, cuts.trim().split(' ').map(cutOf));
    else if (key !== undefined) signatures.set(Number(key), value);
    else if (target !== undefined) {
      // Java keeps copying the entry while the partition time advances.
      if (Number(asOf) === partitionTime && value !== partitionTime) written.set(target, value);
    } else if (name !== obsoleteName) processors.set(name, value);
  }
  return {
    partitionTime,
    processors,
    ...(merged.size > 0 && { merged }),
    ...(written.size > 0 && { written }),
    ...(signatures.size > 0 && { signatures }),
  };
}

function entryBytes(name: string): number {
  return 4 + Buffer.byteLength(name) + 8;
}

/** The value may be negative, unlike the timestamps in keys. */
function int64(value: number): Buffer {
  const bytes = Buffer.alloc(8);
  bytes.writeBigInt64BE(BigInt(value));
  return bytes;
}
