import { gunzipSync } from 'node:zlib';
import { defineConfig } from '@naru/config';
import { Codecs } from '@naru/schema-registry/codecs';
import avro from 'avsc';
import fc from 'fast-check';
import { type ParquetRow, parquetMetadata, parquetReadObjects } from 'hyparquet';
import { afterEach, describe, expect, it, vi } from 'vitest';
import type { SinkContext } from '../../api/connector.ts';
import { consumedValue } from '../../api/consumed-value.ts';
import { RetriableError } from '../../api/errors.ts';
import type { SinkRecord } from '../../api/record.ts';
import { MemoryRegistry } from '../../converters/testing/memory-registry.ts';
import { Decimal } from '../../data/decimal.ts';
import { logicalSchemas } from '../../data/schema.ts';
import { schemaOf } from '../../data/types.ts';
import { forgetOffsets, RollingTask } from './rolling-task.ts';
import { type RollingConfig, rollingSettings } from './settings.ts';
import type { Store } from './store.ts';

type Interceptor = <T>(operation: () => T) => Promise<T>;

class Files extends Map<string, Buffer> {
  /** Every version of every file that a reader could have seen. */
  readonly published = new Set<string>();

  store(run: Interceptor = async (operation) => operation()): Store {
    const read = (path: string): Buffer => this.get(path) ?? expect.fail('the file is missing');
    return {
      list: (directory) => run(() => Object.keys(this.below(directory))),
      read: (path) => run(() => String(read(path))),
      write: (path, content) => run(() => void this.set(path, Buffer.from(content))),
      writeIfAbsent: (path, content) => run(() => void this.set(path, this.get(path) ?? Buffer.from(content))),
      publish: (from, to) => run(() => void this.set(to, read(from)).published.add(String(read(from)))),
      delete: (path) => run(() => void this.delete(path)),
      close() {},
    };
  }

  below(directory = 'topics/t'): Record<string, Buffer> {
    const paths = [...this.keys()].filter((path) => path.startsWith(`${directory}/`)).sort();
    return Object.fromEntries(paths.map((path) => [path.slice(directory.length + 1), this.get(path) as Buffer]));
  }
}

const partition = { topic: 't', partition: 0 };
const clock = { wallMs: () => Date.now(), yield() {} };
const configOf = (settings: object): RollingConfig => defineConfig(rollingSettings).parse({ ...settings });
const recordOf = (value: unknown, offset: number): SinkRecord => ({
  topic: 't',
  key: null,
  value,
  headers: [],
  origin: { ...partition, offset: BigInt(offset) },
});

async function start(store: Store, settings: Partial<RollingConfig>, isGzipped = false) {
  const config = configOf(settings);
  const refused: unknown[] = [];
  const problems: string[] = [];
  const report = ({ value }: SinkRecord, { message }: Error) => refused.push(value) + problems.push(message);
  const context = {
    config,
    connector: 'c',
    clock,
    errors: { report, flush: async () => {} },
    gauge() {},
    requestCommit() {},
  };
  const options = { store, isGzipped, namesLastOffset: false };
  const task = await RollingTask.start(context as unknown as SinkContext<RollingConfig>, options);
  const [stored] = await task.open([partition]);
  return { task, refused, problems, next: Number(stored?.offset ?? 0) };
}

async function write(values: readonly unknown[], settings: Partial<RollingConfig>, isGzipped = false) {
  const files = new Files();
  const { task, refused } = await start(files.store(), { 'rotate.buffer.bytes': 1, ...settings }, isGzipped);
  await task.put(values.map(recordOf));
  await task.flush();
  return { files, refused, paths: Object.keys(files.below()), contents: Object.values(files.below()) };
}

afterEach(() => vi.restoreAllMocks());

describe('exactly-once delivery', () => {
  // A transform has split each record in two.
  const records = Array.from({ length: 24 }, (_, id) => recordOf({ id, group: id % 3 }, id >> 1));
  const byGroup = { 'partitioner.class': 'Field', 'partition.field.name': ['group'] };

  async function retrying(call: () => Promise<unknown>): Promise<unknown> {
    return call().catch((error) => (error instanceof RetriableError ? retrying(call) : Promise.reject(error)));
  }

  async function consume(store: Store, size: number): Promise<void> {
    const { task, next } = await start(store, { ...byGroup, 'flush.size': size });
    for (let i = next * 2; i < records.length; i += 4) await retrying(() => task.put(records.slice(i, i + 4)));
    await retrying(() => task.flush());
  }

  it('holds when tasks that roll differently compete, crash, and have requests that fail or arrive late', async () => {
    const fault = fc.oneof({ weight: 12, arbitrary: fc.constant('none') }, fc.constantFrom('crash', 'lost', 'late'));
    const competitor = fc.record({
      size: fc.integer({ min: 1, max: 9 }),
      faults: fc.array(fault, { maxLength: 60, size: 'max' }),
    });
    const property = fc.asyncProperty(fc.scheduler(), fc.array(competitor, { maxLength: 3 }), async (order, tasks) => {
      const files = new Files();
      const runs = tasks.map(({ size, faults }) => {
        let step = 0;
        const store = files.store(async (operation) => {
          const kind = faults[step++] ?? 'none';
          const perform = () => order.schedule(Promise.resolve()).then(operation);
          if (kind === 'none') return perform();
          if (kind !== 'lost') perform().catch(() => {});
          throw kind === 'crash' ? new Error(kind) : new RetriableError(kind);
        });
        return consume(store, size).catch((error) =>
          expect(error.message).toMatch(/crash|lost|late|another task|missing/),
        );
      });
      await order.waitFor(Promise.all(runs));
      await order.waitIdle();
      await consume(files.store(), 1);
      const expected = records.map(({ value }) => JSON.stringify(value)).sort();
      for (const contents of [Object.values(files.below()), [...files.published]]) {
        expect(contents.join('').trim().split('\n').sort()).toEqual(expected);
      }
      expect(Object.keys(files.below('topics/_commits'))).toHaveLength(1);
    });
    await fc.assert(property, { numRuns: 200 });
  });

  it('refuses the commit of a task that is several commits behind', async () => {
    const files = new Files();
    const { task } = await start(files.store(), { 'flush.size': 1 });
    await consume(files.store(), 2);
    await task.put([recordOf('stale', 0)]);
    await expect(task.flush()).rejects.toThrow('another task has committed');
    expect([...files.published].join()).not.toContain('stale');
  });

  it('does not overwrite the files of an earlier topic until the offsets are reset', async () => {
    const { files } = await write([1, 2], {});
    const { task, next } = await start(files.store(), {});
    expect(next).toBe(2);
    await expect(task.put([recordOf(3, 0)])).rejects.toThrow('its files reach 2');
    await forgetOffsets(files.store(), configOf({}), 'c', [partition]);
    expect((await start(files.store(), {})).next).toBe(0);
  });

  it.each(['', 'null', '{"id":"a","offset":"x","paths":[]}'])('names the damaged commit %j', async (text) => {
    const files = new Files([['topics/_commits/c/t/0/0000000000000001.commit', Buffer.from(text)]]);
    await expect(start(files.store(), {})).rejects.toThrow('0000000000000001.commit is damaged');
  });
});

describe('rolling', () => {
  it('holds back the offset of an open file, and rolls it at local midnight', async () => {
    const now = vi.spyOn(Date, 'now').mockReturnValue(Date.parse('2025-01-01T23:59:59+09:00'));
    const files = new Files();
    const { task } = await start(files.store(), { 'rotate.schedule.interval.ms': 86_400_000, timezone: 'Asia/Seoul' });
    await task.put([recordOf(1, 7)]);
    expect(await task.flush()).toEqual([{ ...partition, offset: 7n }]);
    now.mockReturnValue(Date.now() + 1_000);
    await task.flush();
    expect(Object.keys(files.below())).toEqual(['partition=0/t+0+0000000007.json']);
  });

  it('rolls and partitions by the time in a field, with calendar years and daylight saving time', async () => {
    const times = [
      '2024-12-31T12:00:00Z',
      '2024-12-31T12:00:59',
      'soon',
      '2024-12-31T12:01:00Z',
      new Date('2025-07-01T12:00Z'),
    ];
    const { paths, refused } = await write(
      times.map((timestamp) => ({ timestamp })),
      {
        'partitioner.class': 'TimeBased',
        'path.format': "'Y'=YYYY/HH:mm",
        'partition.duration.ms': 3_600_000,
        'timestamp.extractor': 'RecordField',
        'rotate.interval.ms': 60_000,
        'filename.offset.zero.pad.width': 0,
        timezone: 'America/New_York',
      },
    );
    expect(paths).toEqual(['Y=2024/07%3A00/t+0+0.json', 'Y=2024/07%3A00/t+0+3.json', 'Y=2025/08%3A00/t+0+4.json']);
    expect(refused).toEqual([{ timestamp: 'soon' }]);
  });
});

describe('formats', () => {
  const parquetRows = (content: Buffer) => parquetReadObjects({ file: new Uint8Array(content).buffer });
  const avroRows = (content: Buffer) => new avro.streams.BlockDecoder().end(content).toArray();
  const readerOf = (format: string) => (format === 'Avro' ? avroRows : parquetRows);

  it.for([false, true])('writes a date as text in JSON, unless earlier files have its number: %s', async (hasRaw) => {
    const files = new Files();
    const valueSchema = { type: 'struct', fields: [{ name: 'd', schema: schemaOf('days') }] } as const;
    const append = async (mode: 'allow' | 'fail'): Promise<string> => {
      const { task, next } = await start(files.store(), { 'flush.size': 1, 'lossy.conversions': mode });
      await task.put([{ ...recordOf({ d: 21_945 }, next), valueSchema }]);
      await task.flush();
      return Object.values(files.below()).join('');
    };
    expect(await append(hasRaw ? 'allow' : 'fail')).toBe(hasRaw ? '{"d":21945}\n' : '{"d":"2030-01-31"}\n');
    if (hasRaw) await expect(append('fail')).rejects.toThrow('another topics.dir');
    else expect(await append('fail')).toBe('{"d":"2030-01-31"}\n'.repeat(2));
  });

  it('compresses lines', async () => {
    const { contents, refused } = await write(['a', {}, Buffer.from('b')], { 'format.class': 'ByteArray' }, true);
    expect(contents.map((content) => String(gunzipSync(content)))).toEqual(['a\nb\n']);
    expect(refused).toEqual([{}]);
  });

  it.each(['null', 'deflate'] as const)('writes Avro files of several blocks with the codec %s', async (codec) => {
    const values = Array.from({ length: 1_500 }, (_, id) => ({ id, tags: [`größe ${id}`] }));
    const { contents } = await write(values, { 'format.class': 'Avro', 'avro.codec': codec });
    expect(await Promise.all(contents.map(avroRows))).toEqual([values]);
  });

  it('divides a large Parquet file into row groups', async () => {
    const values = Array.from({ length: 50 }, (_, id) => ({ text: String(id).padEnd(100_000) }));
    const [content] = (await write(values, { 'format.class': 'Parquet' })).contents as [Buffer];
    expect(parquetMetadata(new Uint8Array(content).buffer).row_groups).toHaveLength(2);
    expect(await parquetRows(content)).toEqual(values);
  });

  it('widens an inferred schema within a file, and refuses a conflicting type', async () => {
    const values = [{ a: 1 }, { a: 1.5, b: [{ c: true }, null], d: {} }, { a: 'text' }, 'scalar'];
    const { contents, refused } = await write(values, { 'format.class': 'Parquet' });
    expect(refused).toEqual([{ a: 'text' }]);
    expect(await Promise.all(contents.map(parquetRows))).toMatchObject([
      [
        { a: 1, d: null },
        { a: 1.5, b: [{ c: true }, null], d: '{}' },
      ],
      [{ value: 'scalar' }],
    ]);
  });

  it('keeps one open file for each schema', async () => {
    const files = new Files();
    const { task } = await start(files.store(), { 'format.class': 'Parquet', 'flush.size': 300 });
    const fields = ['a', 'b'].map((name) => ({ name, schema: { type: 'int32' } }) as const);
    for (let a = 0; a < 300; a++) {
      const valueSchema = { type: 'struct', fields: fields.slice(0, 1 + (a % 2)) } as const;
      await task.put([{ ...recordOf({ a, b: 0 }, a), valueSchema }]);
    }
    await task.flush();
    const rows = await Promise.all(Object.values(files.below()).map(parquetRows));
    const everySecond = (first: number) => Array.from({ length: 150 }, (_, i) => first + 2 * i);
    expect(rows.map((file) => file.map(({ a }) => a))).toEqual([everySecond(0), everySecond(1)]);
  });

  /** Writes each text with a new task. Returns the types of the last column, and the errors of the last task. */
  async function typesOf(texts: readonly string[], settings: object = {}, files = new Files()) {
    let problems: string[] = [];
    for (const text of texts) {
      const started = await start(files.store(), { 'format.class': 'Parquet', 'flush.size': 1, ...settings });
      const record = recordOf(JSON.parse(text), started.next);
      await started.task.put([
        { ...record, origin: Object.assign(record.origin, { [consumedValue]: Buffer.from(text) }) },
      ]);
      await started.task.flush();
      problems = started.problems;
    }
    const typeOf = (content: Buffer) => parquetMetadata(new Uint8Array(content).buffer).schema.at(-1)?.type;
    return [Object.values(files.below()).map(typeOf).join(), ...problems];
  }

  it.for([
    [['{"p":20.00}', '{"p":19.49}', '{"p":7}', '{"p":null}'], ['DOUBLE,DOUBLE,DOUBLE,DOUBLE']],
    [['{"\\u00e4":1.0}'], ['DOUBLE']],
    [['{"a":[{"p":[1, 2e1]}]}'], ['DOUBLE']],
    [['{"a":{"p":1.0},"s":"\\"p\\":1.0,","p":1}'], ['INT64']],
    [
      ['{"p":20}', '{"p":21.00}', '{"p":19.49}'],
      ['INT64,INT64', expect.stringMatching(/int64 .* add p to double.fields/)],
    ],
    [
      ['{"p":null}', '{"p":1}'],
      ['BYTE_ARRAY', expect.stringContaining('has the type string in earlier files')],
    ],
    [['{"a":[{"p":1}]}', '{"a":[]}', '{"a":null}', '{"a":[{}]}'], ['INT64,INT64,INT64,INT64']],
    [['{"p":1}', '{}'], ['INT64,INT64']],
    [['{"a":{}}', '{"a":null}', '{"a":{}}'], ['BYTE_ARRAY,BYTE_ARRAY,BYTE_ARRAY']],
    ...['{"a":%}', '{"a":[%]}', '%'].map((text) => [
      ['{}', '{"p":1}'].map((object) => text.replace('%', object)),
      ['BYTE_ARRAY', expect.stringContaining('has the type empty struct in earlier files, and would get struct')],
    ]),
  ])('gives the columns of %j their types across restarts', async ([texts, expected]) => {
    expect(await typesOf(texts as string[])).toEqual(expected);
  });

  it('keeps the integer column of a pipeline that began before types were stored, unless it is told otherwise', async () => {
    const files = new Files();
    await typesOf(['{"p":20}'], {}, files);
    for (const name of Object.keys(files.below('topics/_commits/c/=columns')))
      files.delete(`topics/_commits/c/=columns/${name}`);
    expect(await typesOf(['{"p":20.00}', '{"p":21.00}'], {}, files)).toEqual(['INT64,INT64,INT64']);
    const settings = { 'double.fields': 'p', 'lossy.conversions': 'allow' };
    expect(await typesOf(['{"p":22}'], settings, files)).toEqual(['INT64,INT64,INT64,DOUBLE']);
  });

  it('keeps the types that 0.9 has stored until the files are deleted and the offsets are reset', async () => {
    const files = new Files([['topics/_commits/c/=columns/0a.json', Buffer.from('[["t","p","int64"]]')]]);
    const reset = () => forgetOffsets(files.store(), configOf({}), 'c', [partition]);
    await typesOf(['{"p":20.00}'], {}, files).then(reset);
    expect(await typesOf(['{"p":0.5}'], {}, files)).toEqual(['INT64', expect.stringContaining('reset the offsets')]);
    for (const name of Object.keys(files.below())) files.delete(`topics/t/${name}`);
    await reset();
    expect(await typesOf(['{"p":0.5}'], {}, files)).toEqual(['DOUBLE']);
  });

  it('knows that a struct of 0.9 without fields is text in Parquet', async () => {
    const files = new Files([['topics/_commits/c/=columns/0a.json', Buffer.from('[["t","a","struct"]]')]]);
    const types = await typesOf(['{"a":{}}', '{"a":{"p":1}}'], {}, files);
    expect(types).toEqual(['BYTE_ARRAY', expect.stringContaining('empty struct')]);
  });

  it('adds fields to an empty object in Avro', async () => {
    const files = new Files();
    const { task, refused } = await start(files.store(), { 'format.class': 'Avro', 'flush.size': 1 });
    for (const [i, a] of [{}, { p: 1 }, {}].entries()) await task.put([recordOf({ a }, i)]).then(() => task.flush());
    const rows = await Promise.all(Object.values(files.below()).map(avroRows));
    expect([rows.flat(), refused]).toEqual([[{ a: {} }, { a: { p: 1 } }, { a: { p: null } }], []]);
  });

  it.for(['Avro', 'Parquet'])('lets later records decide the types of a %s file that is still open', async (format) => {
    const files = new Files();
    const { task, refused } = await start(files.store(), { 'format.class': format, 'flush.size': 3 });
    for (const [i, p] of [null, 20, 19.49].entries()) await task.put([recordOf({ p }, i)]);
    await task.flush();
    const rows = await Promise.all(Object.values(files.below()).map(readerOf(format)));
    expect([rows.flat(), refused]).toEqual([[{ p: null }, { p: 20 }, { p: 19.49 }], []]);
  });

  it.for([
    [
      [19.49, 20],
      [19.49, 20],
    ],
    [[20, 19.49], [20n]],
    [
      [{ q: 1 }, {}],
      [{ q: 1n }, { q: null }],
    ],
    [[{}, { q: 1 }], ['{}']],
  ])('gives the values %j of two tasks one type', async ([values, expected]) => {
    const files = new Files();
    const tasks = await Array.fromAsync([0, 1], () =>
      start(files.store(), { 'format.class': 'Parquet', 'flush.size': 1 }),
    );
    for (const [i, { task }] of tasks.entries()) {
      await task.open([{ topic: 't', partition: i }]);
      await task.put([{ ...recordOf({ p: values![i] }, 0), origin: { topic: 't', partition: i, offset: 0n } }]);
    }
    await Promise.all(tasks.map(({ task }) => task.flush()));
    const rows = (await Promise.all(Object.values(files.below()).map(parquetRows))).flat();
    expect([rows.map(({ p }) => p), tasks[1]!.refused.length]).toEqual([expected, 2 - expected!.length]);
  });

  it('refuses a declared type that has changed, and a decimal that would make its column text', async () => {
    const { task, problems } = await start(new Files().store(), { 'format.class': 'Parquet', 'flush.size': 1 });
    const values = [
      [Decimal.parse('1.5'), 'variableDecimal'],
      [Decimal.parse('1e-19'), 'variableDecimal'],
      [1, 'days'],
    ] as const;
    for (const [i, [p, id]] of values.entries())
      await task.put([
        { ...recordOf({ p }, i), valueSchema: { type: 'struct', fields: [{ name: 'p', schema: schemaOf(id) }] } },
      ]);
    expect(problems).toEqual([expect.stringContaining('DECIMAL(38,18)'), expect.stringContaining('would get date')]);
  });

  it('gives decimals a fixed length, without which Arrow cannot read a zero', async () => {
    const { contents } = await write([new Decimal(0n, 2)], { 'format.class': 'Parquet' });
    const [, column] = parquetMetadata(new Uint8Array(contents[0] as Buffer).buffer).schema;
    expect(column).toMatchObject({ type_length: 16, scale: 2, precision: 38 });
  });

  it.each(['Avro', 'Parquet'])('keeps the null of a field that has a default in %s', async (name) => {
    const fields = [{ name: 'a', schema: { type: 'string', optional: true, default: 'x' } }] as const;
    const files = new Files();
    const { task } = await start(files.store(), { 'format.class': name, 'flush.size': 1 });
    await task.put([{ ...recordOf({ a: null }, 0), valueSchema: { type: 'struct', fields } }]);
    await task.flush();
    expect(await Promise.all(Object.values(files.below()).map(readerOf(name)))).toEqual([[{ a: null }]]);
  });

  it('refuses only the values that do not fit into their Parquet column', async () => {
    const invalid = [{ n: 2n ** 63n }, { price: new Decimal(10n ** 38n, 0) }, { at: new Date(Number.NaN) }];
    const { contents, refused } = await write([{ n: 1 }, ...invalid, { n: 2 }], { 'format.class': 'Parquet' });
    expect(refused).toEqual(invalid);
    expect(await Promise.all(contents.map(parquetRows))).toMatchObject([[{ n: 1n }, { n: 2n }]]);
  });

  it.each(['Avro', 'Parquet'])('writes any JSON as %s, or refuses single records', async (format) => {
    const property = fc.asyncProperty(fc.array(fc.jsonValue({ maxDepth: 3 }), { maxLength: 5 }), async (values) => {
      const { contents, refused } = await write(values, { 'format.class': format });
      const rows = (await Promise.all(contents.map(readerOf(format)))).flat();
      expect(rows.length + refused.length).toBe(values.length);
    });
    await fc.assert(property, { numRuns: 40 });
  });
});

describe.each(['Parquet', 'Avro'])("Protobuf's times in %s", (format) => {
  const registry = new MemoryRegistry(
    'PROTOBUF',
    `syntax = "proto3"; import "google/protobuf/timestamp.proto"; import "google/type/timeofday.proto";
    message M { google.protobuf.Timestamp at = 1; google.type.TimeOfDay clock = 2; Span a = 3; repeated Span b = 4; }
    message Span { google.protobuf.Timestamp end = 1; }`,
  );
  const [ms, us, ns] = [123_000_000, 123_456_000, 123_456_789];
  /** Nanoseconds end in 2262, and the Avro reader at 2^53. */
  const lastSecond = format === 'Avro' ? 1 : 253_402_300_799;
  const settings = { 'format.class': format, 'flush.size': 2 };

  /** Each task receives its calls with the nanoseconds of their records. Two records fill a file. */
  async function deliver(files: Files, tasks: number[][]): Promise<string[]> {
    const writer = await new Codecs(registry, 'PROTOBUF').writer({ topic: 't', part: 'value' });
    const all: string[] = [];
    for (const fractions of tasks) {
      const [{ task, problems, next }, converter] = [await start(files.store(), settings), registry.converter()];
      for (const [i, nanos] of fractions.entries()) {
        const spans = { a: { end: { seconds: lastSecond } }, b: [{ end: { nanos } }, {}] };
        const data = await converter.toConnect('t', writer.write({ at: { nanos }, clock: { nanos }, ...spans }));
        await task.put([{ ...recordOf(data.value, next + i), valueSchema: data.schema }]);
      }
      await task.flush();
      all.push(...problems);
    }
    return all;
  }

  /** Returns the unit of `at` in each file, and the counts in its columns. */
  async function contentOf(files: Files): Promise<{ units: string[]; rows: unknown[] }> {
    const [units, rows] = [new Set<string>(), [] as ParquetRow[]];
    for (const bytes of Object.values(files.below())) {
      if (format === 'Avro') {
        const parseHook = (schema: unknown) => {
          units.add(/"timestamp-(\w+)"/.exec(JSON.stringify(schema))?.[1] ?? 'text');
          return avro.Type.forSchema(schema as never, { wrapUnions: false });
        };
        rows.push(...(await new avro.streams.BlockDecoder({ parseHook }).end(bytes).toArray()));
        continue;
      }
      const file = new Uint8Array(bytes).buffer;
      const { logical_type: type } = parquetMetadata(file).schema[1]!;
      units.add(type?.type === 'TIMESTAMP' ? type.unit.toLowerCase() : 'millis');
      const parsers = { timestampFromMilliseconds: Number, timestampFromMicroseconds: Number };
      rows.push(...(await parquetReadObjects({ file, parsers: { ...parsers, timestampFromNanoseconds: Number } })));
    }
    return { units: [...units], rows: rows.map(({ at, clock, b }) => [at, Number(clock), b?.[0]?.end]) };
  }

  it.each([
    ['micros', [[ms, us]]],
    ['micros', [[ms, ms, us, ms]]],
    [
      'micros',
      [
        [ms, ms],
        [us, ms],
        [ms, ms],
      ],
    ],
    ['nanos', [[ms, ns, us, ms]]],
    [
      'nanos',
      [
        [ns, ms],
        [ms, us],
        [ms, ns],
      ],
    ],
  ])('have %s for the fractions %j', async (unit, tasks) => {
    const files = new Files();
    expect(await deliver(files, tasks)).toEqual([]);
    const rows = tasks.flat().map((nanos) => Array(3).fill(unit === 'nanos' ? nanos : nanos / 1_000));
    expect(await contentOf(files)).toEqual({ units: [unit], rows });
  });

  it.each([true, false])('keep the milliseconds of earlier files, whose types are stored: %s', async (areStored) => {
    const files = new Files();
    const { task } = await start(files.store(), settings);
    const valueSchema = { type: 'struct', fields: [{ name: 'at', schema: logicalSchemas.timestamp }] } as const;
    await task.put([0, 1].map((i) => ({ ...recordOf({ at: new Date(123) }, i), valueSchema })));
    await task.flush();
    for (const path of files.keys()) if (!areStored && /v\d{16}\.json$/.test(path)) files.delete(path);
    expect(await deliver(files, [[ms, ms, us, ms, ms]])).toEqual([
      expect.stringContaining('at of t has the type instant(milliseconds) in earlier files'),
    ]);
    const { units, rows } = await contentOf(files);
    expect([units, rows.map((row) => (row as unknown[])[0])]).toEqual([['millis'], Array(6).fill(123)]);
  });
});
