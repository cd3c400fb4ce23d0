import { BinaryReader } from '@bufbuild/protobuf/wire';
import type { Codec } from '../method.ts';

/** A message that is already encoded. The codecs of `codecOf` send it unchanged. */
export class EncodedMessage {
  readonly chunks: readonly Uint8Array[];

  constructor(chunks: readonly Uint8Array[]) {
    this.chunks = chunks;
  }
}

const stepBytes = 65_536;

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
  if (elements.length < 2) return new EncodedMessage(codec.encode(message));
  const empty = codec.decode(new Uint8Array(0));
  const chunks = [...codec.encode({ ...message, [name]: [] })];
  const step: Uint8Array[] = [];
  let bytes = 0;
  for (const element of elements) {
    for (const chunk of codec.encode({ ...empty, [name]: [element] })) {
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
