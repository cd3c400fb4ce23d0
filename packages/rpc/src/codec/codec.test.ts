import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import {
  brokerMethods,
  controllerMethods,
  coordinatorMethods,
  quorumMethods,
  replicationMethods,
} from '../definitions.ts';
import { broker, coordinator, quorum, quotas, replication } from '../messages.ts';
import { codecOf, type GeneratedMessage } from './codec.ts';
import { nestedMessagesMax } from './message-reader.ts';
import { asOneField, chunkBytesMin } from './message-writer.ts';

const offset = fc.oneof(
  fc.integer({ min: -2, max: 300 }),
  fc.maxSafeInteger(),
  fc.constantFrom(2 ** 31, 2 ** 32, 2 ** 32 - 1, 2 ** 35, 2 ** 53 - 1, -(2 ** 53 - 1), -(2 ** 31), -(2 ** 32)),
);
const int32 = fc.oneof(fc.integer({ min: -1, max: 200 }), fc.integer());
const text = fc.oneof(
  fc.string({ maxLength: 60 }),
  fc.string({ unit: 'grapheme', maxLength: 80 }),
  fc.integer({ min: 20, max: 2_000 }).map((length) => '나'.repeat(length)),
);
/** Sizes around the limit from which bytes are not copied, and below it. */
const bytes = fc
  .oneof(
    fc.integer({ min: 0, max: 200 }),
    fc.integer({ min: chunkBytesMin - 3, max: chunkBytesMin + 3 }),
    fc.constantFrom(20_000, 70_000),
  )
  .map((length) => new Uint8Array(length).map((_, index) => (index * 7 + length) & 0xff));

const produceRequest: fc.Arbitrary<broker.ProduceRequest> = fc.record({
  correlationId: offset,
  acks: int32,
  timeoutMs: int32,
  transactionalId: text,
  partitions: fc.array(fc.record({ topic: text, topicId: text, partition: int32, records: bytes }), { maxLength: 4 }),
});

const raftEnvelope: fc.Arbitrary<quorum.RaftEnvelope> = fc.record({
  clusterId: text,
  fromAddress: text,
  message: fc.record({
    kind: fc.constantFrom(...Object.values(quorum.RaftMessage_Kind)).filter((kind) => kind >= 0),
    standing: fc.constantFrom(...Object.values(quorum.RaftMessage_Standing)).filter((standing) => standing >= 0),
    incarnation: offset,
    confirms: offset,
    candidate: offset,
    view: fc.record({
      term: offset,
      version: offset,
      members: fc.array(fc.record({ id: int32, incarnation: offset, isConfirmed: fc.boolean() })),
    }),
    from: int32,
    to: int32,
    term: offset,
    index: offset,
    logTerm: offset,
    commit: offset,
    reject: fc.boolean(),
    rejectHintIndex: offset,
    rejectHintTerm: offset,
    readContext: offset,
    transfer: fc.boolean(),
    entries: fc.array(
      fc.record({
        index: offset,
        term: offset,
        kind: fc.constantFrom(quorum.RaftEntry_Kind.KIND_COMMAND, quorum.RaftEntry_Kind.KIND_NOOP),
        data: bytes,
      }),
      { maxLength: 4 },
    ),
    snapshot: fc.option(
      fc.record({ offset, totalBytes: offset, data: bytes, done: fc.boolean(), configuration: bytes }),
      { nil: undefined },
    ),
  }),
});

const newTopics: fc.Arbitrary<broker.CreateTopicsRequest> = fc
  .array(fc.tuple(text, fc.dictionary(text, text, { maxKeys: 4, noNullPrototype: false })), { maxLength: 3 })
  .map((topics) => ({
    topics: topics.map(([name, configs]) => ({ ...broker.NewTopic.decode(new Uint8Array(0)), name, configs })),
    timeoutMs: -1,
    validateOnly: true,
  }));

const quotaResponse: fc.Arbitrary<quotas.DescribeClientQuotasResponse> = fc
  .array(fc.dictionary(text, fc.double(), { maxKeys: 4, noNullPrototype: false }), { maxLength: 3 })
  .map((all) => ({ errorCode: 0, errorMessage: '', quotas: all.map((limits) => ({ entity: [], limits })) }));

function sameAsProtobuf<Message>(generated: GeneratedMessage<Message>, message: Message): void {
  const codec = codecOf(generated);
  const chunks = codec.encode(message);
  const encoded = Buffer.concat(chunks);
  const expected = generated.encode(message).finish();
  expect(Buffer.compare(encoded, expected)).toBe(0);
  // Compared as bytes again, because deep equality of long arrays takes seconds.
  const [decoded, reference] = [codec.decode(encoded), generated.decode(expected)];
  expect(Buffer.compare(generated.encode(decoded).finish(), generated.encode(reference).finish())).toBe(0);
}

describe('the codec of generated messages', () => {
  test('encodes to the same bytes as protobuf’s own writer and decodes to the same messages as its reader', () => {
    fc.assert(
      fc.property(produceRequest, (message) => sameAsProtobuf(broker.ProduceRequest, message)),
      { numRuns: 150 },
    );
    fc.assert(
      fc.property(raftEnvelope, (message) => sameAsProtobuf(quorum.RaftEnvelope, message)),
      { numRuns: 150 },
    );
    fc.assert(
      fc.property(newTopics, (message) => sameAsProtobuf(broker.CreateTopicsRequest, message)),
      { numRuns: 50 },
    );
    fc.assert(
      fc.property(quotaResponse, (message) => sameAsProtobuf(quotas.DescribeClientQuotasResponse, message)),
      { numRuns: 50 },
    );
  });

  test('packed numbers and nested messages of every length, including those whose length needs one more byte', () => {
    for (let length = 0; length < 300; length += 1) {
      const partition = { ...broker.PartitionMetadata.decode(new Uint8Array(0)), replicas: Array(length).fill(1) };
      sameAsProtobuf(broker.PartitionMetadata, partition);
    }
    for (const length of [125, 126, 127, 128, 129, 16_380, 16_381, 16_382, 16_383, 16_384]) {
      const znode = { path: 'a'.repeat(length), data: new Uint8Array(0), stat: undefined };
      const changes = [{ kind: coordinator.ZnodeChange_Kind.KIND_CREATED, node: znode }];
      sameAsProtobuf(coordinator.WatchChanges, { watchId: 1, zxid: 2, changes });
    }
  });

  test('large byte fields are copied neither when encoding nor when decoding', () => {
    const records = [Buffer.alloc(chunkBytesMin, 1), Buffer.alloc(1_000_000, 2)];
    const partitions = records.map((bytes) => ({
      ...replication.ReplicaPartitionFetched.decode(new Uint8Array(0)),
      topicId: 'id',
      records: [bytes],
    }));
    const codec = replicationMethods.fetch.response;
    const chunks = codec.encode({ ...replication.ReplicaFetchResponse.decode(new Uint8Array(0)), partitions });
    for (const bytes of records) expect(chunks).toContain(bytes);
    const encoded = Buffer.concat(chunks);
    const decoded = codec.decode(encoded).partitions.flatMap((partition) => partition.records);
    expect(decoded.map((bytes) => bytes.length)).toEqual([chunkBytesMin, 1_000_000]);
    for (const bytes of decoded) expect(bytes.buffer).toBe(encoded.buffer);
  });

  test('encoding a message does not change the bytes of earlier ones', () => {
    const codec = brokerMethods.metadata.request;
    const names = Array.from({ length: 5_000 }, (_, index) => `topic-${index}`.repeat(1 + (index % 7)));
    const encoded = names.map((name) => codec.encode({ topics: [name], allTopics: false }));
    encoded.forEach((chunks, index) => {
      expect(codec.decode(Buffer.concat(chunks)).topics).toEqual([names[index]]);
    });
  });

  test('a failed encoding leaves no bytes behind', () => {
    const codec = quorumMethods.messages.request;
    const envelope = codec.decode(new Uint8Array(0));
    const message = quorum.RaftMessage.decode(new Uint8Array(0));
    const entry = { index: 1.5, term: 1, kind: quorum.RaftEntry_Kind.KIND_NOOP, data: Buffer.alloc(9_000) };
    expect(() => codec.encode({ ...envelope, message: { ...message, entries: [entry] } })).toThrow('1.5');
    expect(() => codec.encode({ ...envelope, message: { ...message, from: 2 ** 31 } })).toThrow('int32');
    expect(codec.encode(envelope).reduce((sum, chunk) => sum + chunk.length, 0)).toBe(0);
  });

  test('a map keeps an entry named __proto__, and Object.prototype is unchanged', () => {
    const configs: { [key: string]: string } = Object.create(null);
    Object.defineProperty(configs, '__proto__', { value: 'polluted', enumerable: true });
    configs['retention.ms'] = '1';
    const topic = { ...broker.NewTopic.decode(new Uint8Array(0)), configs };
    const codec = controllerMethods.createTopics.request;
    const decoded = codec.decode(Buffer.concat(codec.encode({ topics: [topic], timeoutMs: 0, validateOnly: false })))
      .topics[0]?.configs;
    expect(Object.entries(decoded ?? {}).sort()).toEqual([
      ['__proto__', 'polluted'],
      ['retention.ms', '1'],
    ]);
    expect(decoded?.toString).toBeUndefined();
  });
});

describe('malformed bytes', () => {
  const good = Buffer.concat(
    coordinatorMethods.session.response.encode({
      message: {
        $case: 'result',
        value: {
          ...coordinator.Result.decode(new Uint8Array(0)),
          xid: 2 ** 40,
          path: '/brokers/ids/1',
          data: Buffer.alloc(300, 1),
          children: ['1', '2'],
          multi: [{ path: '/x', stat: undefined }],
        },
      },
    }),
  );

  test('truncated messages and flipped bits are decoded or rejected with an Error', () => {
    const { decode } = coordinatorMethods.session.response;
    const attempt = (bytes: Uint8Array): void => {
      try {
        decode(bytes);
      } catch (error) {
        expect(error).toBeInstanceOf(Error);
      }
    };
    for (let end = 0; end < good.length; end += 1) attempt(good.subarray(0, end));
    for (let bit = 0; bit < good.length * 8; bit += 1) {
      const flipped = Buffer.from(good);
      flipped[bit >>> 3] = (flipped[bit >>> 3] as number) ^ (1 << (bit & 7));
      attempt(flipped);
    }
    fc.assert(
      fc.property(fc.uint8Array({ maxLength: 200 }), (bytes) => attempt(bytes)),
      { numRuns: 300 },
    );
  });

  test('integers beyond 2^53, endless varints and endless nesting are rejected', () => {
    const { decode } = brokerMethods.produce.request;
    const maximum = Buffer.from([0x08, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x7f]);
    expect(() => decode(maximum)).toThrow('2^53');
    expect(() => decode(Buffer.from([0x08, ...Array(12).fill(0x80)]))).toThrow();
    expect(() => decode(Buffer.from([0x08, 0x80]))).toThrow();
    expect(() => decode(Buffer.alloc(5_000, 0x1b))).toThrow();
  });

  test('the number of nested messages is limited: empty ones take two bytes, but much memory', () => {
    const { decode } = brokerMethods.produce.request;
    const emptyPartition = Buffer.from([0x22, 0]);
    const partitions = Buffer.alloc(2 * nestedMessagesMax, emptyPartition);
    expect(() => decode(partitions)).toThrow(`more than ${nestedMessagesMax} messages`);
    // The limit applies to each message separately.
    expect(decode(partitions.subarray(partitions.length / 2)).partitions).toHaveLength(nestedMessagesMax / 2);
  });
});

test('the chunks of one field are encoded as protobuf encodes their concatenation, and large ones are not copied', () => {
  const responseOf = (fields: Uint8Array[]) => ({
    partitions: fields.map((field) => ({
      ...replication.ReplicaPartitionFetched.decode(new Uint8Array(0)),
      records: [field],
    })),
  });
  fc.assert(
    fc.property(fc.array(fc.array(bytes, { maxLength: 4 }), { maxLength: 3 }), (fields) => {
      const encoded = codecOf(replication.ReplicaFetchResponse).encode(responseOf(fields.map(asOneField)));
      const joined = responseOf(fields.map((chunks) => Buffer.concat(chunks)));
      expect(Buffer.concat(encoded).equals(replication.ReplicaFetchResponse.encode(joined).finish())).toBe(true);
      for (const chunk of fields.flat()) expect(encoded.includes(chunk)).toBe(chunk.length >= chunkBytesMin);
    }),
    { numRuns: 30 },
  );
});
