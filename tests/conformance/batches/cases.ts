import {
  attributeBits,
  batchHeaderBytes,
  batchLayout,
  type Compression,
  compress,
  compressions,
  crc32c,
} from '@naru/record';
import { Dice } from '../../schema-registry/oracle/dice.ts';

const minute = 60_000n;
const hour = 60n * minute;
const day = 24n * hour;
const longMax = 2n ** 63n - 1n;

export const topics = {
  default: {},
  limited: { 'message.timestamp.before.max.ms': `${2n * hour}` },
  unlimited: { 'message.timestamp.after.max.ms': `${longMax}` },
  stamped: { 'message.timestamp.type': 'LogAppendTime' },
  compacted: { 'cleanup.policy': 'compact' },
} as const;

/** The timestamps that a record can have. None is close to a limit, so the duration of a request does not matter. */
const times = {
  now: (now) => now,
  recent: (now) => now - 500n,
  late: (now) => now - 40n * minute,
  old: (now) => now - 8n * day,
  soon: (now) => now + 20n * minute,
  tomorrow: (now) => now + day,
  unset: () => -1n,
  negative: () => -day,
  nanoseconds: () => 18n * 10n ** 17n,
} satisfies Record<string, (now: bigint) => bigint>;

type Time = keyof typeof times;
type Field = keyof typeof batchLayout;
type Change = (right: bigint, batch: { readonly now: bigint; readonly timestamps: readonly bigint[] }) => bigint;

const constants = (...values: bigint[]): Record<string, Change> =>
  Object.fromEntries(values.map((value) => [`${value}`, () => value]));
const offByOne: Record<string, Change> = { more: (right) => right + 1n, less: (right) => right - 1n };
const anyTime = Object.fromEntries(
  Object.entries(times).map(([name, time]): [string, Change] => [name, (_, { now }) => time(now)]),
);
const flags = Object.entries({ ...attributeBits, unassigned: 0x180 }).map(([name, bits]): [string, Change] => [
  name,
  (right) => right | BigInt(bits),
]);

/** The wrong values of every field of the layout. Those of `records` are offset deltas. */
const changes: Record<Field | 'countAndDelta', Record<string, Change>> = {
  baseOffset: constants(7n, -1n, longMax),
  batchLength: { ...offByOne, ...constants(0n) },
  partitionLeaderEpoch: constants(0n, 9n, -5n),
  magic: constants(1n, 3n),
  crc: offByOne,
  attributes: { ...Object.fromEntries(flags), otherCodec: (right) => (right + 1n) % BigInt(compressions.length) },
  lastOffsetDelta: offByOne,
  baseTimestamp: anyTime,
  maxTimestamp: {
    ...anyTime,
    ...offByOne,
    right: (right) => right,
    zero: () => 0n,
    first: (_, { timestamps }) => timestamps[0]!,
    last: (_, { timestamps }) => timestamps.at(-1)!,
  },
  producerId: constants(-7n, 5n, -longMax),
  producerEpoch: constants(3n, -9n),
  baseSequence: constants(3n, -9n),
  recordsCount: offByOne,
  countAndDelta: offByOne,
  records: { equal: () => 0n, gaps: (right) => 2n * right + 1n },
};

export interface Case {
  readonly topic: keyof typeof topics;
  readonly codec: Compression;
  readonly times: readonly Time[];
  readonly field: keyof typeof changes;
  readonly change: string;
}

/** Every wrong value of every field in every topic, with and without compression. */
export function casesOf(seed: number): Case[] {
  const dice = new Dice(`${seed}`);
  const time = (): Time =>
    dice.pick(dice.chance(0.8) ? (['now', 'now', 'recent', 'late', 'old'] as const) : (Object.keys(times) as Time[]));
  return Object.entries(changes).flatMap(([field, values]) =>
    Object.keys(values).flatMap((change) =>
      Object.keys(topics).flatMap((topic) =>
        ['none', dice.pick(compressions.slice(1))].map(
          (codec) =>
            ({ topic, codec, field, change, times: Array.from({ length: dice.pick([1, 3, 4]) }, time) }) as Case,
        ),
      ),
    ),
  );
}

export function nameOf({ topic, codec, field, change, times }: Case): string {
  return `${field}=${change} ${topic} ${codec} [${times}]`;
}

/** The times for which each case is searched, in addition to the largest timestamp. */
export function searchedTimes(nowMs: number): number[] {
  return [0, ...(['old', 'late', 'recent', 'now', 'soon'] as const).map((name) => Number(times[name](BigInt(nowMs))))];
}

/** Does not use the product's encoder, which cannot write most of these values. */
export function encode({ codec, field, change, times: names }: Case, nowMs: number): Buffer {
  const now = BigInt(nowMs);
  const timestamps = names.map((name) => times[name](now));
  const sentValue = (name: Field, right: bigint): bigint => {
    const isChanged = field === name || (field === 'countAndDelta' && /^(recordsCount|lastOffsetDelta)$/.test(name));
    return isChanged ? changes[field][change]!(right, { now, timestamps }) : right;
  };
  const records = timestamps.flatMap((timestamp, i) => {
    const keyAndValue = [...varlong(1n), 97 + i, ...varlong(1n), 65 + i];
    const body = [
      0,
      ...varlong(timestamp - timestamps[0]!),
      ...varlong(sentValue('records', BigInt(i))),
      ...keyAndValue,
      0,
    ];
    return [...varlong(BigInt(body.length)), ...body];
  });
  const batch = Buffer.concat([Buffer.alloc(batchHeaderBytes), compress(codec, Buffer.from(records))]);
  const write = (name: Field, right: number | bigint): void => {
    const end = Math.min(...Object.values(batchLayout).filter((at) => at > batchLayout[name]));
    let value = sentValue(name, BigInt(right));
    for (let at = end - 1; at >= batchLayout[name]; at--, value >>= 8n) batch[at] = Number(value & 0xffn);
  };
  write('baseOffset', 0);
  write('batchLength', batch.length - batchLayout.partitionLeaderEpoch);
  write('magic', 2);
  write('attributes', compressions.indexOf(codec));
  write('lastOffsetDelta', names.length - 1);
  write('recordsCount', names.length);
  write('baseTimestamp', timestamps[0]!);
  write('maxTimestamp', timestamps.toSorted((a, b) => Number(b - a))[0]!);
  for (const name of ['partitionLeaderEpoch', 'producerId', 'producerEpoch', 'baseSequence'] as const) write(name, -1);
  write('crc', crc32c(batch.subarray(batchLayout.attributes)));
  return batch;
}

function varlong(value: bigint): number[] {
  const bytes: number[] = [];
  let rest = BigInt.asUintN(64, (value << 1n) ^ (value >> 63n));
  for (; rest >= 0x80n; rest >>= 7n) bytes.push(Number(rest & 0x7fn) | 0x80);
  return [...bytes, Number(rest)];
}
