import { deepStrictEqual, throws } from 'node:assert/strict';
import fc from 'fast-check';
import { beforeAll, describe, test } from 'vitest';
import type { Layout } from './field-layout.ts';
import type { Message } from './message.ts';
import { allApis } from './messages/index.ts';
import { ProtocolError } from './protocol-error.ts';
import { Reader } from './reader.ts';
import type { Fields } from './schema.ts';
import { arbitraryMessage } from './testing/arbitrary-message.ts';
import { includesVersion } from './versions.ts';
import { Writer } from './writer.ts';

interface Case {
  readonly name: string;
  readonly message: Message<Fields>;
  readonly layout: Layout;
}

const cases: readonly Case[] = allApis.flatMap((api) =>
  (['request', 'response'] as const).flatMap((direction) =>
    Array.from({ length: api.versions.max - api.versions.min + 1 }, (_, i) => {
      const version = api.versions.min + i;
      const layout = { version, isFlexible: includesVersion(api.flexible, version) };
      return { name: `${api.name} ${direction} v${version}`, message: api[direction], layout };
    }),
  ),
);

function encoded({ message, layout }: Case, value: Record<string, unknown>): Buffer {
  const writer = new Writer();
  message.encode(writer, layout.version, value);
  return Buffer.concat(writer.finish());
}

function decoded({ message, layout }: Case, bytes: Uint8Array): unknown {
  const reader = new Reader(bytes);
  const value = message.decode(reader, layout.version);
  reader.finish();
  return value;
}

/** Allows a value or a `ProtocolError`: a modified message may still be valid. */
function decodesOrRejects(one: Case, bytes: Uint8Array): void {
  try {
    decoded(one, bytes);
  } catch (error) {
    if (!(error instanceof ProtocolError)) throw error;
  }
}

// The stacks of the expected errors would take a third of the time.
beforeAll(() => {
  const { stackTraceLimit } = Error;
  Error.stackTraceLimit = 1;
  return () => Object.assign(Error, { stackTraceLimit });
});

describe.each(cases)('$name', (one) => {
  const values = arbitraryMessage(one.message.fields, one.layout);

  test('round trip', () => {
    fc.assert(
      fc.property(values, (value) => {
        // Ten times faster than `expect` on buffers.
        deepStrictEqual(decoded(one, encoded(one, value)), value);
      }),
      { numRuns: 30 },
    );
  });

  test('a message truncated at any byte is rejected', () => {
    fc.assert(
      fc.property(values, (value) => {
        const whole = encoded(one, value);
        for (let size = 0; size < Math.min(whole.length, 400); size++) {
          throws(() => decoded(one, whole.subarray(0, size)), ProtocolError);
        }
      }),
      { numRuns: 3 },
    );
  });

  test('modified bytes are decoded or rejected with a ProtocolError', () => {
    const change = fc.tuple(fc.nat(), fc.integer({ min: 0, max: 255 }));
    // A message costs much more to generate than to decode, so each is modified in several ways.
    const ways = fc.array(fc.array(change, { minLength: 1, maxLength: 4 }), { minLength: 10, maxLength: 10 });
    fc.assert(
      fc.property(values, ways, (value, all) => {
        for (const changes of all) {
          const bytes = encoded(one, value);
          for (const [at, byte] of changes) if (bytes.length > 0) bytes[at % bytes.length] = byte;
          decodesOrRejects(one, bytes);
        }
      }),
      { numRuns: 6 },
    );
  });

  test('random bytes are decoded or rejected with a ProtocolError', () => {
    fc.assert(
      fc.property(fc.uint8Array({ maxLength: 300 }), (bytes) => decodesOrRejects(one, bytes)),
      { numRuns: 60 },
    );
  });
});

test('modified messages of all APIs cause neither crashes nor hangs', () => {
  const any = fc.constantFrom(...cases).chain((one) =>
    fc.record({
      one: fc.constant(one),
      value: arbitraryMessage(one.message.fields, one.layout),
      at: fc.nat(),
      inserted: fc.uint8Array({ maxLength: 12 }),
    }),
  );
  fc.assert(
    fc.property(any, ({ one, value, at, inserted }) => {
      const bytes = encoded(one, value);
      const end = bytes.length === 0 ? 0 : at % bytes.length;
      decodesOrRejects(one, Buffer.concat([bytes.subarray(0, end), inserted, bytes.subarray(end)]));
      decodesOrRejects(one, Buffer.concat([bytes.subarray(0, end), inserted]));
    }),
    { numRuns: Number(process.env.NARU_FUZZ_RUNS ?? 5_000) },
  );
});
