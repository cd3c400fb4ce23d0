import assert from 'node:assert';
import { quorumMethods } from '@naru/rpc';
import { fromWire, type PlainMessage, toWire } from '../../../services/coordinator/src/quorum/message-codec.ts';
import { decoded, type FuzzTarget } from '../target.ts';

const { decode, encode } = quorumMethods.messages.request;
const address = { from: 1, to: 2, term: 5 };
const data = Buffer.from('data');

const messages: readonly PlainMessage[] = [
  { kind: 'vote', ...address, lastIndex: 7, lastTerm: 4, transfer: false },
  { kind: 'vote-response', ...address, reject: true },
  {
    kind: 'append',
    ...address,
    previousIndex: 7,
    previousTerm: 4,
    commit: 6,
    entries: [
      { index: 8, term: 4, kind: 'command', data },
      { index: 9, term: 5, kind: 'noop', data: Buffer.alloc(0) },
    ],
  },
  { kind: 'append-response', ...address, index: 7, reject: false, rejectHintIndex: 0, rejectHintTerm: 0 },
  { kind: 'heartbeat', ...address, commit: 6, readContext: 3 },
];

/** The Raft messages that coordinators exchange. */
export const target: FuzzTarget = {
  seeds: messages.map(encoded),
  check: (input) => {
    const message = decoded(() => decode(input), Error, RangeError)?.message;
    const plain = message && fromWire(message);
    if (plain === undefined) return false;
    // Empty bytes are a Buffer if the field is present, and a Uint8Array if it is absent. A clone has only the latter.
    const [again, first] = structuredClone([fromWire(decode(encoded(plain)).message as never), plain]);
    assert.deepStrictEqual(again, first);
    return true;
  },
};

function encoded(message: PlainMessage): Buffer {
  return Buffer.concat(encode({ clusterId: 'c', fromAddress: 'a:1', message: toWire(message) }));
}
