import { BinaryReader, BinaryWriter } from '@bufbuild/protobuf/wire';
import type { Codec } from '../method.ts';

/** A message that is already encoded. The codecs of `codecOf` send it unchanged. */
export class EncodedMessage {
  readonly chunks: readonly Uint8Array[];

  constructor(chunks: readonly Uint8Array[]) {
    this.chunks = chunks;
  }
}

const stepBytes = 65_536;
const sliceElements = 1_000;

type Struct = Readonly<Record<string, unknown>>;

/**
 * Encodes a message and yields after every 64 KiB of its longest list, so that the caller can continue in another turn
 * of the event loop. In Protocol Buffers, concatenated messages are merged and their lists are joined.
 */
export function* encodeInSteps<Message extends object>(
  codec: Codec<Message>,
  message: Message,
): Generator<void, EncodedMessage> {
  let name = '';
  let elements: readonly unknown[] = [];
  for (const [field, value] of Object.entries(message)) {
    if (Array.isArray(value) && value.length > elements.length) [name, elements] = [field, value];
  }
  if (elements.length < 2 && longListOf(elements[0]) === undefined) return new EncodedMessage(codec.encode(message));
  const empty = codec.decode(new Uint8Array(0));
  const chunks = [...codec.encode({ ...message, [name]: [] })];
  const encode = (element: unknown): readonly Uint8Array[] => codec.encode({ ...empty, [name]: [element] });
  const step: Uint8Array[] = [];
  let bytes = 0;
  for (const element of elements) {
    const inner = longListOf(element);
    for (const chunk of inner === undefined ? encode(element) : yield* inSlices(element as Struct, inner, encode)) {
      step.push(chunk);
      bytes += chunk.length;
    }
    if (bytes < stepBytes) continue;
    // Small chunks are joined here, because the transport would otherwise copy all of them in one step.
    chunks.push(Buffer.concat(step.splice(0), bytes));
    bytes = 0;
    yield;
  }
  return new EncodedMessage([...chunks, ...step]);
}

/** Splits an encoded message between its fields into messages of about 64 KiB. Throws if a field is incomplete. */
export function* splitMessage(bytes: Uint8Array): Generator<Uint8Array> {
  const reader = new BinaryReader(bytes);
  while (reader.pos < reader.len) {
    const start = reader.pos;
    while (reader.pos < Math.min(reader.len, start + stepBytes)) reader.skip(reader.tag()[1]);
    yield bytes.subarray(start, reader.pos);
  }
}

/** The name of a long list in an element whose other fields are scalars, which may be repeated on the wire. */
function longListOf(element: unknown): string | undefined {
  if (typeof element !== 'object' || ArrayBuffer.isView(element)) return undefined;
  let found: string | undefined;
  for (const name in element) {
    const value = (element as Struct)[name];
    if (typeof value !== 'object') continue;
    if (found !== undefined || !Array.isArray(value) || value.length <= sliceElements) return undefined;
    found = name;
  }
  return found;
}

/** Encodes an element with each slice of its list, and joins the contents under one tag and length. */
function* inSlices(
  element: Struct,
  name: string,
  encode: (element: Struct) => readonly Uint8Array[],
): Generator<void, Uint8Array[]> {
  const list = element[name] as unknown[];
  const contents: Uint8Array[] = [];
  let tag = 0;
  for (let from = 0; from < list.length; from += sliceElements) {
    const reader = new BinaryReader(
      Buffer.concat(encode({ ...element, [name]: list.slice(from, from + sliceElements) })),
    );
    tag = reader.uint32();
    contents.push(reader.bytes());
    yield;
  }
  const bytes = contents.reduce((sum, { length }) => sum + length, 0);
  return [new BinaryWriter().uint32(tag).uint32(bytes).finish(), ...contents];
}
