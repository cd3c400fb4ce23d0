import { type Decode, structDecoder } from './decoder.ts';
import { type Encode, fieldEncoder, structEncoder } from './encoder.ts';
import { plainFields } from './field-layout.ts';
import type { Reader } from './reader.ts';
import type { Decoded, Encodable, Fields } from './schema.ts';
import { includesVersion, type VersionRange } from './versions.ts';
import type { Writer } from './writer.ts';

/**
 * The request or the response of an API. The functions that encode and decode a version are built when that version is
 * first used.
 */
export class Message<F extends Fields> {
  readonly fields: F;
  readonly #flexible: VersionRange;
  readonly #decoders: (Decode | undefined)[] = [];
  readonly #encoders: (Encode | undefined)[] = [];
  readonly #elementEncoders: (ReadonlyMap<string, Encode> | undefined)[] = [];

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

  /** The element encoders of the message's top-level arrays, by array name. */
  elementEncoders(version: number): ReadonlyMap<string, Encode> {
    let encoders = this.#elementEncoders[version];
    if (encoders === undefined) {
      const layout = this.#layout(version);
      encoders = new Map(
        plainFields(this.fields, layout).flatMap(([name, { type }]) =>
          type.kind === 'array' ? [[name, fieldEncoder(type.of, layout)] as const] : [],
        ),
      );
      this.#elementEncoders[version] = encoders;
    }
    return encoders;
  }

  #layout(version: number): { readonly version: number; readonly isFlexible: boolean } {
    return { version, isFlexible: includesVersion(this.#flexible, version) };
  }
}
