import assert from 'node:assert';
import { subjectOf } from '@naru/runtime/certificates';
import { readBer, tags } from '../../../packages/runtime/src/certificates/asn1.ts';
import { decoded, type FuzzTarget } from '../target.ts';

const names: readonly (readonly (readonly [oid: string, tag: number, value: string])[])[] = [
  [['2.5.4.6', tags.printable, 'DE']],
  [
    ['2.5.4.10', tags.utf8, ' Smith, "Sons" + #1 '],
    ['2.5.4.3', tags.utf8, 'alice'],
  ],
  [['1.2.840.113549.1.9.1', tags.ia5, 'alice@example.com']],
];

/** The part of a DER certificate from which the principal is derived. */
export const target: FuzzTarget = {
  seeds: [certificate(true), certificate(false)],
  check: (input) => {
    const subject = decoded(() => subjectOf(input), RangeError);
    if (subject === undefined) return false;
    // The bytes after the certificate have no effect.
    assert.strictEqual(subjectOf(readBer(input).bytes), subject);
    return true;
  },
};

function certificate(hasVersion: boolean): Buffer {
  const sets = names.map((set) => {
    const attributes = set.map(([oid, tag, value]) =>
      writeDer(tags.sequence, writeOid(oid), writeDer(tag, Buffer.from(value))),
    );
    return writeDer(tags.set, ...attributes);
  });
  const version = hasVersion ? [writeDer(tags.context, writeDer(tags.integer, Buffer.from([2])))] : [];
  const empty = writeDer(tags.sequence);
  const serial = writeDer(tags.integer, Buffer.from([1]));
  const body = writeDer(tags.sequence, ...version, serial, empty, empty, empty, writeDer(tags.sequence, ...sets));
  return writeDer(tags.sequence, body);
}

function writeDer(tag: number, ...content: readonly Uint8Array[]): Buffer {
  const length = content.reduce((sum, { length }) => sum + length, 0);
  const head = length < 0x80 ? [tag, length] : [tag, 0x82, length >> 8, length & 0xff];
  return Buffer.concat([Buffer.from(head), ...content]);
}

function writeOid(oid: string): Buffer {
  const [top = 0, second = 0, ...rest] = oid.split('.').map(Number);
  const content = [top * 40 + second, ...rest].flatMap((number) => {
    const bytes = [number & 0x7f];
    for (let left = number >>> 7; left > 0; left >>>= 7) bytes.unshift((left & 0x7f) | 0x80);
    return bytes;
  });
  return writeDer(tags.oid, Buffer.from(content));
}
