/** The ways in which an application reads a consumer without `run`. */
import { Readable, Writable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import type { Consumer, ConsumerRecord } from '@naru/client';
import { concatMap, from, lastValueFrom } from 'rxjs';
import type { Program } from '../program.ts';
import type { Developer, Mistake } from './developer.ts';
import type { Ledger, Order } from './ledger.ts';
import type { Handle } from './work.ts';

export type OrderRecord = ConsumerRecord<unknown, Order>;

export interface Reading {
  readonly program: Program;
  readonly ledger: Ledger;
  readonly developer: Developer;
  readonly consumer: Consumer<unknown, Order>;
  readonly handle: Handle;
  /** Received records that `flush` has not handled yet. */
  readonly buffer: OrderRecord[];
}

export interface Reader {
  readonly mistake?: Mistake;
  /** The reader collects records in its buffer, and acknowledges them later. */
  readonly flushes?: 'at a revocation' | 'while it waits';
  /** Is called again after each error and each return. */
  read(reading: Reading): Promise<unknown>;
}

export const orderOf = ({ value }: Pick<OrderRecord, 'value'>): Order =>
  Buffer.isBuffer(value) ? JSON.parse(`${value}`) : (value as Order);

export async function flush({ program, consumer, handle, buffer }: Reading): Promise<void> {
  const records = buffer.splice(0);
  program.note(`  ${records.length} buffered records are flushed`);
  for (const record of records) await handle(orderOf(record));
  program.note('  acknowledge returns', consumer.acknowledge(records));
}

/** A reader that needs explicit acknowledgements, and is first written without them. */
function readingAhead(
  pump: (
    source: AsyncIterable<OrderRecord>,
    write: (record: OrderRecord) => Promise<void>,
    isExplicit: boolean,
  ) => Promise<unknown>,
): Reader {
  const read: Reader['read'] = ({ program, developer, consumer, handle }) => {
    const isExplicit = !developer.makes('a reader reads ahead');
    async function* passedOn(): AsyncGenerator<OrderRecord> {
      for await (const record of consumer) yield record;
    }
    // RxJS cannot stop a generator that waits for a record, so the next loop would meet the former one.
    const source = !isExplicit && program.chance(0.3) ? passedOn() : program.pick([consumer, consumer.records()]);
    const write = async (record: OrderRecord): Promise<void> => {
      await program.sleep(5);
      await handle(orderOf(record));
      if (isExplicit) consumer.acknowledge(record);
    };
    return pump(source, write, isExplicit);
  };
  return { mistake: 'a reader reads ahead', read };
}

function writableOf(write: (record: OrderRecord) => Promise<void>): Writable {
  return new Writable({ objectMode: true, write: (record, _, done) => void write(record).then(() => done(), done) });
}

export const readers: Readonly<Record<string, Reader>> = {
  'a loop over records': {
    read: async ({ consumer, handle }) => {
      for await (const record of consumer) await handle(orderOf(record));
    },
  },
  'a loop over batches': {
    read: async ({ consumer, handle }) => {
      for await (const { records } of consumer.batches()) for (const record of records) await handle(orderOf(record));
    },
  },
  'a loop that reads pages': {
    read: async ({ consumer, handle }) => {
      let count = 0;
      for await (const record of consumer) {
        // The record that does not fit belongs to the next page.
        if (++count > 6) break;
        await handle(orderOf(record));
      }
    },
  },
  'a function that handles one record': {
    mistake: 'a function returns from its loop',
    read: async ({ developer, consumer, handle }) => {
      for await (const record of consumer) {
        await handle(orderOf(record));
        if (!developer.makes('a function returns from its loop')) consumer.acknowledge(record);
        return;
      }
    },
  },
  RxJS: readingAhead((source, write) => lastValueFrom(from(source).pipe(concatMap(write)), { defaultValue: null })),
  // While it waits for an iterator, `pipeline` does not report a failed write. The manual therefore wraps the consumer.
  pipeline: readingAhead((source, write, isExplicit) =>
    pipeline(isExplicit ? Readable.from(source) : source, writableOf(write)),
  ),
  'Readable.from': readingAhead((source, write) => pipeline(Readable.from(source), writableOf(write))),
  'ReadableStream.from': readingAhead((source, write) =>
    ReadableStream.from(source).pipeTo(new WritableStream({ write }, { highWaterMark: 16 })),
  ),
  'a buffer that onPartitionsRevoked flushes': {
    flushes: 'at a revocation',
    read: async ({ program, ledger, consumer, buffer }) => {
      for await (const record of consumer) {
        const { id } = orderOf(record);
        program.check(!ledger.entryOf(id)?.isHandled, 'what the listener has acknowledged is not read again', id);
        buffer.push(record);
      }
    },
  },
  'a loop that acknowledges without reading on': {
    flushes: 'while it waits',
    read: async (reading) => {
      const { program, ledger, consumer, buffer } = reading;
      for await (const record of consumer) {
        if (buffer.push(record) < 5 && buffer.length < ledger.open.length) continue;
        await flush(reading);
        while (ledger.open.length === 0 && !program.isClosing) await program.sleep(50);
      }
    },
  },
};
