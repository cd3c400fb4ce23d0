import fc from 'fast-check';
import { expect, test } from 'vitest';
import type { SchemaType } from '../schema.ts';
import { compileFormat } from './codecs.ts';
import { readFrame, writeFrame } from './framing.ts';

const compile = <T extends SchemaType>(type: T, text: string) =>
  compileFormat(type, { text, dependencies: new Map() }, { longs: 'bigint' });
const record = (types: object) =>
  JSON.stringify({ type: 'record', name: 'M', fields: Object.entries(types).map(([name, type]) => ({ name, type })) });

const schemas = {
  AVRO: record({ n: ['null', 'long'], i: 'int', b: 'bytes', m: { type: 'map', values: 'string' } }),
  PROTOBUF: 'syntax = "proto3"; message M { sint64 n = 1; int32 i = 2; bytes b = 3; map<string, string> m = 4; }',
};

test.each(['AVRO', 'PROTOBUF'] as const)(
  '%s keeps values exactly, and rejects those that it would change',
  async (type) => {
    const format = await compile(type, schemas[type]);
    const values = fc.record({
      n: fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n),
      i: fc.integer(),
      b: fc.uint8Array().map((bytes) => Buffer.from(bytes)),
      m: fc.dictionary(fc.constantFrom('', 'a', '__proto__'), fc.string({ unit: 'grapheme' })),
    });
    fc.assert(
      fc.property(values, (value) => void expect(format.decode(Buffer.from(format.encode(value)))).toEqual(value)),
    );
    const valid = { n: 2n ** 62n + 1n, i: 1, b: Buffer.of(255), m: {} };
    expect(format.toJson(valid)).toContain('4611686018427387905');
    for (const wrong of [{ n: 2n ** 63n }, { i: 1.5 }, { i: '1' }, { unknown: 1 }]) {
      expect(() => format.encode({ ...valid, ...wrong })).toThrow(`${Object.keys(wrong)}'`);
    }
  },
);

test('a map that would lose its entries is rejected', async () => {
  const avro = await compile('AVRO', '{"type":"map","values":"int"}');
  expect(() => avro.encode(new Map([['a', 1]]))).toThrow('plain object');
  const proto = await compile('PROTOBUF', 'message M { map<int32, int32> m = 1; }');
  expect(() => proto.encode({ m: { a: 1 } })).toThrow('keys of the type int32');
});

test('a count in an Avro payload cannot cause more work than its size justifies', async () => {
  const format = await compile('AVRO', '{"type":"array","items":"null"}');
  expect(() => format.decode(Buffer.from('feffffff0f00', 'hex'))).toThrow('length');
});

test('Avro promotes numbers, also in unions and maps', async () => {
  const of = (a: string, b: string) => compile('AVRO', record({ a: ['null', a], b: { type: 'map', values: b } }));
  const [writer, reader] = [await of('int', 'long'), await of('long', 'double')];
  const payload = Buffer.from(writer.encode({ a: 1, b: { k: 2n } }));
  expect(reader.resolve(writer)(payload)).toEqual({ a: 1n, b: { k: 2 } });
});

test('a frame is read as it was written', () => {
  const holds = fc.property(fc.nat(), fc.array(fc.nat(70_000), { minLength: 1 }), (id, indexes) => {
    const frame = writeFrame(id, indexes);
    expect(readFrame(frame, true)).toEqual({ id, indexes, length: frame.length });
  });
  fc.assert(holds);
});
