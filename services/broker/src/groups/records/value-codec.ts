import {
  bytesOf,
  type Decoded,
  type Encodable,
  type Fields,
  Message,
  ProtocolError,
  Reader,
} from '@naru/kafka-protocol';

/** The values of server-assigned, share and streams groups have only this version, which is flexible. */
const version = 0;

export interface ValueCodec<F extends Fields> {
  readonly fields: F;
  encode(value: Encodable<F>): Uint8Array;
  /** Throws `ProtocolError`. */
  decode(bytes: Uint8Array): Decoded<F>;
}

export function valueCodec<const F extends Fields>(fields: F): ValueCodec<F> {
  const message = new Message(fields, { min: 0, max: version });
  return {
    fields,
    encode: (value) => {
      return bytesOf((writer) => {
        writer.int16(version);
        message.encode(writer, version, value);
      });
    },
    decode: (bytes) => {
      const reader = new Reader(bytes);
      const written = reader.int16();
      if (written !== version) throw new ProtocolError('malformed', `value version ${written}`);
      const value = message.decode(reader, version);
      reader.finish();
      return value;
    },
  };
}
