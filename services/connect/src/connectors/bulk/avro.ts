import { randomBytes } from 'node:crypto';
import { crc32, deflateRawSync } from 'node:zlib';
import { compressSnappyBlock } from '@naru/record';
import { avroEncoder } from '../../converters/avro/encoder.ts';
import type { Schema } from '../../data/schema.ts';
import type { Encoder } from './encoder.ts';
import type { RollingConfig } from './settings.ts';

type Codec = RollingConfig['avro.codec'];

/** Readers split a file between its blocks. */
const blockRows = 1_000;
const options = { 'scrub.invalid.names': true, 'ignore.default.for.nullables': true, isForFiles: true };

/** Returns the encoders of Avro's object container files. */
export async function avroFiles(codec: Codec): Promise<(schema: Schema) => Promise<Encoder<Uint8Array>>> {
  const compress = compressorOf(codec);
  return async (schema) => {
    // Files have no tombstones, and query engines expect a record instead of a union with null.
    const { schemaText, encode } = await avroEncoder({ ...schema, optional: false }, options);
    const metadata = ['avro.schema', schemaText, 'avro.codec', codec].flatMap((text) => withLength(Buffer.from(text)));
    return {
      extension: '.avro',
      row: encode,
      async file(rows, clock) {
        const marker = randomBytes(16);
        const parts = [Buffer.from('Obj\x01'), long(2), ...metadata, long(0), marker];
        for (let start = 0; start < rows.length; start += blockRows) {
          await clock.yield();
          const block = rows.slice(start, start + blockRows);
          parts.push(long(block.length), ...withLength(compress(Buffer.concat(block))), marker);
        }
        return Buffer.concat(parts);
      },
    };
  };
}

function compressorOf(codec: Codec): (block: Buffer) => Buffer {
  if (codec !== 'snappy') return codec === 'deflate' ? deflateRawSync : (block) => block;
  return (block) => {
    const checksum = Buffer.alloc(4);
    checksum.writeUInt32BE(crc32(block));
    return Buffer.concat([compressSnappyBlock(block), checksum]);
  };
}

function withLength(bytes: Buffer): Buffer[] {
  return [long(bytes.length), bytes];
}

/** Returns the zigzag varint of a count. */
function long(count: number): Buffer {
  const bytes: number[] = [];
  let rest = count * 2;
  for (; rest >= 128; rest = Math.floor(rest / 128)) bytes.push(128 + (rest % 128));
  return Buffer.from([...bytes, rest]);
}
