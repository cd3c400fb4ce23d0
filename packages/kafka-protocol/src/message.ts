import { type Decode, structDecoder } from './decoder.ts';
import { type Encode, fieldEncoder, structEncoder } from './encoder.ts';
import { type Layout, plainFields } from './field-layout.ts';
import type { Reader } from './reader.ts';
import type { Decoded, Encodable, Fields } from './schema.ts';
import { includesVersion, type VersionRange } from './versions.ts';
import type { Writer } from './writer.ts';

export interface ListEncoder {
  readonly name: string;
  /** Encodes one element. */
  readonly encode: Encode;
  /** The arrays within an element. */
  readonly inner: readonly ListEncoder[];
}

function listsOf(fields: Fields, layout: Layout): ListEncoder[] {
  return plainFields(fields, layout).flatMap(([name, { type }]) => {
    if (type.kind !== 'array') return [];
    const inner = type.of.type.kind === 'struct' ? listsOf(type.of.type.fields, layout) : [];
    return { name, encode: fieldEncoder(type.of, layout), inner };
  });
}

/**
 * The request or the response of an API. The functions that encode and decode a version are built when that version is
 * first used.
 */
export class Message<F extends Fields> {
  readonly fields: F;
  readonly #flexible: VersionRange;
  readonly #decoders: (Decode | undefined)[] = [];
  readonly #encoders: (Encode | undefined)[] = [];
  readonly #lists: (readonly ListEncoder[] | undefined)[] = [];

  constructor(fields: F, flexible: VersionRange) {
    this.fields = fields;
    this.#flexible = flexible;
  }

  /** Throws `ProtocolError`. Byte fields are views of the input. */
  decode(reader: Reader, version: number): Decoded<F> {
    let decode = this.#decoders[version];
    if (decode === undefined) {
      decode = structDecoder(this.fields, this.#layout(version));
      this.#decoders[version] = decode;
    }
    return decode(reader) as Decoded<F>;
  }

  encode(writer: Writer, version: number, value: Encodable<F>): void {
    let encode = this.#encoders[version];
    if (encode === undefined) {
      encode = structEncoder(this.fields, this.#layout(version));
      this.#encoders[version] = encode;
    }
    encode(writer, value);
  }

  /** The top-level arrays of the message. */
  lists(version: number): readonly ListEncoder[] {
    this.#lists[version] ??= listsOf(this.fields, this.#layout(version));
    return this.#lists[version];
  }

  #layout(version: number): { readonly version: number; readonly isFlexible: boolean } {
    return { version, isFlexible: includesVersion(this.#flexible, version) };
  }
}
