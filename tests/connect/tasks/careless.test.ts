// What the generated applications cannot check: default settings, and how often correct connectors repeat a record.
import { defer, from, of, throwError } from 'rxjs';
import { describe, expect, it } from 'vitest';
import {
  type Properties,
  RetriableError,
  type SinkContext,
  type SinkRecord,
  type SinkTask,
  type SourceDefinition,
  sink,
  source,
} from '../../../services/connect/src/index.ts';
import { numbers, offsetsOf } from './fixture.ts';
import { simulate } from './simulated-worker.ts';

const large = 'x'.repeat(1_100_000);
const valuesOf = (records: readonly SinkRecord[]): unknown[] => records.map(({ value }) => value);

async function simulateSink(count: number, start: (context: SinkContext<unknown>) => SinkTask, settings?: Properties) {
  const run = await simulate(sink({ config: {}, start }), settings, numbers(count));
  const config = { name: 'c', 'connector.class': 'Test', topics: 't' };
  return { ...run, offsets: () => run.sim.complete(offsetsOf(run.worker, config)) };
}

describe('a slow sink', () => {
  it('commits while it works, and receives each record once', async () => {
    const written: unknown[] = [];
    const { sim, task, offsets } = await simulateSink(600, ({ clock }) => ({
      async put(records) {
        for (const value of valuesOf(records)) await clock.sleep(650).then(() => written.push(value));
      },
    }));
    await sim.runFor(65_000);
    expect((await offsets())[0]).toBeGreaterThan(80);
    await sim.runFor(335_000);
    await sim.complete(task.stop());
    expect([written, await offsets()]).toEqual([numbers(600), [600]]);
  });

  it.each([650, 5_000])('stops after at most two more records, with %i ms for each', async (delayMs) => {
    let written = 0;
    const { sim, task, offsets } = await simulateSink(600, ({ clock }) => ({
      async put(records) {
        for (const _ of records) await clock.sleep(delayMs).then(() => written++);
      },
    }));
    await sim.runFor(30.5 * delayMs);
    const before = written;
    await sim.complete(task.stop());
    expect(written - before).toBeLessThanOrEqual(2);
    expect((await offsets())[0]).toBeGreaterThanOrEqual(written - 1);
  });

  it('keeps its membership if it becomes slow within a large call', async () => {
    const written: unknown[] = [];
    const start = ({ clock }: SinkContext<unknown>): SinkTask => ({
      async put(records) {
        for (const { value } of records) if (written.push(value) > 50) await clock.sleep(65);
      },
    });
    const { sim, worker } = await simulateSink(600, start, { 'consumer.override.max.poll.interval.ms': '10000' });
    await sim.runFor(50_000);
    expect(written).toEqual(numbers(600));
    expect(worker.logs()).not.toContain('max.poll.interval.ms');
  });

  it('loses its membership if it hangs', async () => {
    const start = ({ clock }: SinkContext<unknown>): SinkTask => ({
      async put([first]) {
        while (first?.value) await clock.sleep(1_000);
      },
    });
    const { sim, worker } = await simulateSink(20, start, { 'consumer.override.max.poll.interval.ms': '10000' });
    await sim.runFor(25_000);
    expect(worker.logs()).toContain('max.poll.interval.ms');
  });

  it.each([
    [1_100, 0],
    [3_000, 0],
    [1_100, 1_000],
  ])('gets whole batches if each call takes %i ms from record %i on', async (fixedMs, from) => {
    const sizes: number[] = [];
    const { sim } = await simulateSink(5_000, ({ clock }) => ({
      async put(records) {
        sizes.push(records.length);
        if (Number(records[0]?.value) >= from) await clock.sleep(fixedMs);
      },
    }));
    await sim.runFor(20 * fixedMs);
    expect(sizes.reduce((sum, size) => sum + size)).toBe(5_000);
    // Ten calls are needed. The others find out that fewer records do not help.
    expect(sizes.length).toBeLessThanOrEqual(10 + 6);
  });

  it('advances if it writes everything in flush', async () => {
    const start = ({ clock }: SinkContext<unknown>): SinkTask => {
      const buffer: unknown[] = [];
      return {
        put: (records) => void buffer.push(...valuesOf(records)),
        flush: () => clock.sleep(200 * buffer.splice(0).length),
      };
    };
    const { sim, offsets } = await simulateSink(60, start, { 'consumer.override.max.poll.interval.ms': '10000' });
    await sim.runFor(150_000);
    expect(await offsets()).toEqual([60]);
  });
});

it('repeats put with the original content in the same objects', async () => {
  const [written, seen] = [[] as unknown[], new WeakSet<object>()];
  let failures = 0;
  const start = (): SinkTask => ({
    put(records) {
      for (const record of (records as SinkRecord[]).splice(0)) {
        Object.assign(record, { value: 100 * Number(record.value) });
        if (record.value === 50_000 && failures++ === 0) throw new RetriableError('busy');
        if (!seen.has(record)) written.push(record.value);
        seen.add(record);
      }
    },
  });
  await (await simulateSink(1_000, start)).sim.runFor(5_000);
  expect(written).toEqual(numbers(1_000).map((text) => 100 * Number(text)));
});

describe('after a transient failure', () => {
  it.each([
    ['has emptied its buffer', 1, 1],
    ['has emptied its buffer', 9, 1],
    ['keeps its buffer', 3, 2],
    ['keeps its buffer', 9, 2],
    ['declares that it keeps its buffer', 9, 1],
    ['declares that it keeps its buffer, and fails once after each start', 0, 1],
  ])('of flush, a sink that %s loses nothing in %i failures', async (habit, failures, copies) => {
    const written: unknown[] = [];
    let left = failures;
    const start = (): SinkTask => {
      const buffer: unknown[] = [];
      if (failures === 0) left = 1;
      return {
        ...(habit.startsWith('declares') && { keepsRecords: true }),
        put: (records) => void buffer.push(...valuesOf(records)),
        flush() {
          const taken = habit === 'has emptied its buffer' ? buffer.splice(0) : buffer;
          if (taken.length > 0 && left-- > 0) throw new RetriableError('busy');
          written.push(...taken.splice(0));
        },
      };
    };
    const { sim, task, offsets } = await simulateSink(10, start);
    await sim.runFor(110_000);
    expect(written).toEqual(Array.from({ length: copies }, () => numbers(10)).flat());
    expect([await offsets(), task.status()]).toEqual([[10], { state: 'RUNNING' }]);
  });

  const identities = {
    offsets: ({ origin }: SinkRecord) => origin.offset,
    values: ({ value }: SinkRecord) => value,
  };

  it.each([
    ['offsets', 4],
    ['values', 3],
    ['values', 4],
    ['values', 9],
  ] as const)('of flush, a sink that skips known %s loses nothing in %i failures', async (kind, failures) => {
    const written: unknown[] = [];
    let left = failures;
    const start = (): SinkTask => {
      const [buffer, seen] = [[] as unknown[], new Set<unknown>()];
      return {
        put(records) {
          for (const record of records)
            if (seen.size < seen.add(identities[kind](record)).size) buffer.push(record.value);
        },
        flush() {
          const taken = buffer.splice(0);
          if (taken.length > 0 && left-- > 0) throw new RetriableError('busy');
          written.push(...taken);
        },
      };
    };
    const { sim, offsets } = await simulateSink(10, start);
    await sim.runFor(130_000);
    expect([written, await offsets()]).toEqual([numbers(10), [10]]);
  });

  it.each<[string, (calls: number, ageMs: number, size: number) => boolean]>([
    ['in its first call', (calls) => calls === 1],
    ['in its first two calls', (calls) => calls <= 2],
    ['until it has connected', (_, ageMs, size) => size > 0 && ageMs < 8_000],
  ])('of flush, a sink that reads offsets advances if it fails %s after each start', async (_, fails) => {
    const written: unknown[] = [];
    const start = ({ clock, requestCommit }: SinkContext<unknown>): SinkTask => {
      const [buffer, startMs] = [[] as unknown[], clock.monotonicMs()];
      let calls = 0;
      return {
        put(records) {
          buffer.push(...records.map(({ origin }) => String(origin.offset)));
          requestCommit();
        },
        flush() {
          if (fails(++calls, clock.monotonicMs() - startMs, buffer.length)) throw new RetriableError('not ready');
          written.push(...buffer.splice(0));
        },
      };
    };
    const { sim, task, offsets } = await simulateSink(10, start);
    await sim.runFor(130_000);
    expect(written).toEqual([...numbers(10), ...numbers(10)]);
    expect([await offsets(), task.status()]).toEqual([[10], { state: 'RUNNING' }]);
  });

  it.each(['put', 'idle'])('of %s, a sink that has emptied its buffer loses nothing', async (method) => {
    const written: unknown[] = [];
    let writes = 0;
    const start = (): SinkTask => {
      const buffer: unknown[] = [];
      const flush = (): void => void written.push(...buffer.splice(0));
      const write = (): void => {
        if (buffer.length < 30) return;
        if (writes++ % 3 > 0) flush();
        else throw new RetriableError(`${buffer.splice(0).length} records were not written`);
      };
      return {
        recordsPerPut: 10,
        put(records) {
          buffer.push(...valuesOf(records));
          if (method === 'put') write();
        },
        idle: write,
        flush,
      };
    };
    const { sim, task, offsets } = await simulateSink(200, start);
    await sim.runFor(70_000);
    expect([written, await offsets(), task.status()]).toEqual([numbers(200), [200], { state: 'RUNNING' }]);
  });
});

describe('a sink that buffers', () => {
  const traits = {
    buffer: ['keeps', 'drops'],
    /** Whose records it skips as known. */
    skips: ['no start', 'this start', 'any start'],
    method: ['put', 'idle', 'flush'],
    fault: ['once', 'in an outage', 'first after each start', 'until its next start'],
  } as const;
  type Kind = { [Trait in keyof typeof traits]: (typeof traits)[Trait][number] };
  const kinds = Object.entries(traits)
    .reduce<object[]>((all, [name, values]) => all.flatMap((one) => values.map((v) => ({ ...one, [name]: v }))), [{}])
    .map((kind) => kind as Kind);
  const all = numbers(12);

  async function simulateKind(kind: Kind) {
    const target = { written: [] as unknown[], starts: 0, isDown: kind.fault === 'in an outage', onFlush() {} };
    const seenByAny = new Set<unknown>();
    const start = ({ requestCommit }: SinkContext<unknown>): SinkTask => {
      const [buffer, seen] = [[] as unknown[], kind.skips === 'any start' ? seenByAny : new Set<unknown>()];
      const isFirstStart = target.starts++ === 0;
      const isBroken = (): boolean => kind.fault === 'until its next start' && isFirstStart && writes > 0;
      let writes = 0;
      const write = (): void => {
        if (buffer.length === 0 && !isBroken()) return;
        const taken = kind.buffer === 'drops' ? buffer.splice(0) : buffer;
        const isFirstWrite = writes++ === 0;
        const failsFirst = kind.fault === 'first after each start' || (kind.fault === 'once' && isFirstStart);
        if (target.isDown || isBroken() || (isFirstWrite && failsFirst)) throw new RetriableError('busy');
        target.written.push(...taken.splice(0));
      };
      return {
        recordsPerPut: 4,
        put(records) {
          for (const value of valuesOf(records)) {
            if (kind.skips === 'no start' || !seen.has(value)) buffer.push(value);
            seen.add(value);
            // The buffer is full in the middle of the second call.
            if (kind.method === 'put' && buffer.length === 6) write();
          }
        },
        idle() {
          if (kind.method === 'idle') write();
          requestCommit();
        },
        flush: () => target.onFlush() ?? write(),
      };
    };
    const run = await simulateSink(all.length, start, { 'errors.retry.delay.max.ms': '5000' });
    return { ...run, target };
  }

  /** The trace of the sinks that cannot be told from one that would lose records if the worker went on. */
  function remedyOf({ fault, skips }: Kind): RegExp | undefined {
    if (fault === 'until its next start') return /busy; .*must not throw a RetriableError/;
    return fault === 'first after each start' && skips !== 'any start' ? /busy; .*keepsRecords: true/ : undefined;
  }

  // A sink that drops a record and refuses it ever after has lost it, whatever the worker does.
  const possible = kinds.filter(({ buffer, skips }) => buffer === 'keeps' || skips !== 'any start');

  it.each(possible)('$buffer its buffer, skips records of $skips, and fails in $method $fault', async (kind) => {
    const { sim, task, target, offsets } = await simulateKind(kind);
    await sim.runFor(target.isDown ? 60_000 : 10_000);
    if (target.isDown) expect(await offsets()).toEqual([]);
    target.isDown = false;
    await sim.runFor(15_000);
    const remedy = remedyOf(kind);
    if (remedy) expect([await offsets(), task.status()?.trace]).toEqual([[], expect.stringMatching(remedy)]);
    else {
      expect([...new Set(target.written)]).toEqual(all);
      expect([await offsets(), task.status()]).toEqual([[all.length], { state: 'RUNNING' }]);
    }
    const copies = kind.skips === 'any start' || remedy ? 1 : 2;
    for (const value of all) expect(target.written.filter((one) => one === value).length).toBeLessThanOrEqual(copies);
  });

  describe('and is flushed again during an outage', () => {
    async function simulateOutage(buffer: Kind['buffer']) {
      const skips = buffer === 'keeps' ? 'any start' : 'this start';
      const run = await simulateKind({ buffer, skips, method: 'idle', fault: 'in an outage' });
      run.target.onFlush = () => {
        if (run.target.isDown) throw new RetriableError('down');
      };
      await run.sim.runFor(20_000);
      expect([run.target.starts, run.task.status()?.trace]).toEqual([1, expect.stringContaining('down; flush is')]);
      return run;
    }

    it.each([
      ['keeps', 'has ended', all],
      ['keeps', 'lasts', []],
      ['drops', 'has ended', []],
    ] as const)('stops without a commit if it %s its buffer and the outage %s', async (buffer, outage, written) => {
      const { sim, task, target, offsets } = await simulateOutage(buffer);
      target.isDown = outage === 'lasts';
      await sim.complete(task.stop());
      expect([target.written, await offsets(), target.starts]).toEqual([written, [], 1]);
    });

    it.each(traits.buffer)('loses nothing in a rebalance if it %s its buffer', async (buffer) => {
      const { sim, client, task, target, offsets } = await simulateOutage(buffer);
      const other = client.consumer({ 'group.id': 'connect-c', 'client.id': 'a', 'enable.auto.commit': false });
      other.subscribe(['t']);
      for (let polls = 0; polls < 30 && other.assignment().length === 0; polls++) await sim.complete(other.poll(1_000));
      expect(other.assignment()).toHaveLength(1);
      await sim.complete(other.close());
      await sim.runFor(10_000);
      target.isDown = false;
      await sim.runFor(20_000);
      expect([target.written, await offsets(), task.status()]).toEqual([all, [all.length], { state: 'RUNNING' }]);
    });

    it('is not flushed while it is paused', async () => {
      const { sim, task, target, offsets } = await simulateOutage('keeps');
      task.setPaused(true);
      target.isDown = false;
      await sim.runFor(20_000);
      expect(target.written).toEqual([]);
      task.setPaused(false);
      await sim.runFor(20_000);
      expect([target.written, await offsets()]).toEqual([all, [all.length]]);
    });

    it('restarts after an error that is not retriable', async () => {
      const { sim, target, offsets } = await simulateOutage('drops');
      target.isDown = false;
      target.onFlush = () => {
        if (target.starts === 1) throw new Error('broken');
      };
      await sim.runFor(20_000);
      expect([target.written, await offsets()]).toEqual([all, [all.length]]);
    });

    it('stops although that flush hangs', async () => {
      const { sim, task, target, offsets } = await simulateOutage('keeps');
      target.onFlush = () => new Promise(() => {});
      await sim.runFor(20_000);
      await sim.complete(task.stop());
      expect([await offsets(), target.starts]).toEqual([[], 1]);
    });
  });
});

it('fails a sink whose flush returns rows, without writing them again', async () => {
  let written = 0;
  const { sim, task } = await simulateSink(3, ({ requestCommit }) => ({
    put: requestCommit,
    flush: () => [{ id: ++written }] as never,
  }));
  await sim.runFor(5_000);
  expect([task.status()?.state, written]).toEqual(['FAILED', 1]);
  expect(task.status()?.trace).toContain('flush must return nothing, or an array of { topic, partition, offset }');
});

describe('a returned Observable', () => {
  it.each(['put', 'flush'])('of %s ends before its records are committed', async (method) => {
    const { promise, resolve } = Promise.withResolvers<string>();
    const { sim, offsets } = await simulateSink(3, () => ({ put() {}, [method]: () => from(promise) }));
    await sim.runFor(70_000);
    expect(await offsets()).toEqual([]);
    resolve('a response');
    await sim.runFor(70_000);
    expect(await offsets()).toEqual([3]);
  });

  it.each(['open', 'idle', 'close', 'stop'])('of %s is subscribed to', async (method) => {
    let calls = 0;
    const { sim, task } = await simulateSink(3, () => ({ put() {}, [method]: () => defer(() => of(++calls)) }));
    await sim.runFor(5_000);
    await sim.complete(task.stop());
    expect(calls).toBeGreaterThan(0);
  });

  it('is retried after a RetriableError', async () => {
    const written: unknown[] = [];
    let failures = 2;
    const { sim } = await simulateSink(3, () => ({
      put: (records) =>
        (failures-- > 0
          ? throwError(() => new RetriableError('down'))
          : defer(() => of(written.push(...valuesOf(records))))) as never,
    }));
    await sim.runFor(5_000);
    expect(written).toEqual(numbers(3));
  });

  it('of open or flush counts with the offsets that it emits', async () => {
    const written: unknown[] = [];
    const { sim, offsets } = await simulateSink(10, () => ({
      open: () => of([{ topic: 't', partition: 0, offset: 4n }]) as never,
      put: (records) => void written.push(...valuesOf(records)),
      flush: () => of({ topic: 't', partition: 0, offset: 6n }) as never,
    }));
    await sim.runFor(70_000);
    expect([written, await offsets()]).toEqual([numbers(10).slice(4), [6]]);
  });
});

it.each(['put', 'flush', 'open'])('fails a sink for good whose %s is a generator', async (method) => {
  const start = (): SinkTask => ({ put() {}, async *[method]() {} });
  const { sim, task, offsets } = await simulateSink(3, start, { 'errors.tolerance': 'all' });
  await sim.runFor(70_000);
  expect(task.statuses.map(({ state }) => state)).toEqual(['RUNNING', 'FAILED']);
  expect(task.status()?.trace).toContain(`${method} returned a generator`);
  expect((await offsets())[0] ?? 0).toBe(0);
});

describe('a source whose pages have one cursor', () => {
  const partition = { feed: 1 };

  it.each(['arrays', 'single records'])('reads a page of %s again after an invalid record', async (form) => {
    let isValid = false;
    const read: SourceDefinition['read'] = async function* ({ offsets }) {
      for (let page = Number(offsets.get(partition)?.next ?? 0); page < 4; page++) {
        const items = numbers(400)
          .slice(100 * page, 100 * page + 100)
          .map((value) => ({
            partition,
            offset: { next: page + 1 },
            value: value === '250' && !isValid ? large : value,
          }));
        isValid ||= page === 2;
        yield* form === 'arrays' ? [items] : items;
      }
    };
    const { sim, read: values } = await simulate(source({ config: {}, read }));
    await sim.runFor(5_000);
    expect(await values()).toEqual([...numbers(250), ...numbers(400).slice(200)]);
  });
});
