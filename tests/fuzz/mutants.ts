// biome-ignore-all lint/suspicious/noTemplateCurlyInString: these are lines of code
import type { WrongLine } from '../simulation/mutants/wrong-line.ts';

/** A decoder with one of its limits or checks removed. The search must find an input that exposes the omission. */
export interface FuzzMutant extends WrongLine {
  readonly target: string;
}

export const fuzzMutants: readonly FuzzMutant[] = [
  {
    name: 'announced-memory',
    target: 'grpc-messages',
    file: 'packages/runtime/src/frame-buffer.ts',
    line: 'this.#bytes = this.#allocate(Math.min(length, preallocatedBytesMax));',
    wrong: 'this.#bytes = this.#allocate(length);',
  },
  {
    name: 'negative-frame',
    target: 'kafka-frames',
    file: 'packages/kafka-protocol/src/frames.ts',
    line: "if (length < 0) throw new ProtocolError('malformed', `a frame has the negative length ${length}`);",
    wrong: '',
  },
  {
    name: 'unlimited-lz4',
    target: 'compression',
    file: 'packages/record/src/lz4-frame.ts',
    line: "if (total > maxBytes) throw new RecordError('too-large', `LZ4 content is larger than ${maxBytes} bytes`);",
    wrong: '',
  },
  {
    name: 'long-varint',
    target: 'varints',
    file: 'packages/record/src/varint.ts',
    line: "if (shift === 28 && byte > 0x0f) throw new RecordError('corrupt', 'varint is longer than 32 bits');",
    wrong: '',
  },
  {
    name: 'any-password',
    target: 'kafka-login',
    file: 'services/broker/src/security/sasl/plain-exchange.ts',
    line: 'if (!isPassword) return refused(`unknown user ${JSON.stringify(given.user)} or wrong password`);',
    wrong: '',
  },
  {
    name: 'loose-base64',
    target: 'scram',
    file: 'packages/kafka-protocol/src/sasl/scram-messages.ts',
    line: "return bytes.toString('base64') === text ? bytes : undefined;",
    wrong: 'return bytes;',
  },
  {
    name: 'token-without-end',
    target: 'oauthbearer',
    file: 'services/broker/src/security/sasl/token-validator.ts',
    line: "requiredClaims: ['exp', 'iat', userClaim],",
    wrong: '',
  },
  {
    name: 'orphaned-znode',
    target: 'coordinator-snapshots',
    file: 'services/coordinator/src/tree/snapshot.ts',
    line: 'if (parent === undefined) throw new SnapshotError(`a snapshot contains ${node.path} without its parent`);',
    wrong: '',
  },
  {
    name: 'unordered-time-index',
    target: 'log-indexes',
    file: 'services/broker/src/log/segment/time-index.ts',
    line: 'if (!fits || !Number.isSafeInteger(timestampMs)) return undefined;',
    wrong: '',
  },
];
