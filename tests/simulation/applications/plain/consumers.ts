/** Consumers and workers that set no option for safety. They are stopped once, and restarted after errors. */
import type { Client, ConsumerOptions, RunOptions } from '@naru/client';
import { ignore, type Program } from '../program.ts';
import { visitGroup } from '../programs/consumers.ts';
import { clientOptions } from '../programs/lifecycle.ts';
import { groupId, session } from '../stage.ts';
import { Developer } from './developer.ts';
import { History, partitionsMax } from './history.ts';
import { Ledger, type Order } from './ledger.ts';
import { flush, type OrderRecord, orderOf, type Reader, type Reading, readers } from './readers.ts';
import { handlerForm, outputs, type Trouble, troubles, Work } from './work.ts';

interface Parts {
  readonly program: Program;
  readonly ledger: Ledger;
  readonly developer: Developer;
}

/** Starts the application in a client, and returns its main function, which is called again after an error. */
type Application = (client: Client) => () => Promise<unknown>;

/** More than `run` queues for its handlers. */
const stuckCount = 80;

export async function plainLoop(program: Program): Promise<void> {
  const parts = partsOf(program);
  const [name, reader] = program.inTurn(Object.entries(readers));
  program.choose(name);
  if (reader.mistake !== undefined) parts.developer.mayMake(reader.mistake);
  const trouble = !reader.flushes && program.chance(0.7) ? 'some records fail' : undefined;
  const output = reader.flushes ? 'results are stored' : program.pick(outputs);
  const work = new Work(program, parts, { trouble, output, failuresMax: 4 });
  const open = consumerOpener(parts, reader);
  let buffer: readonly OrderRecord[] = [];
  const application: Application = (client) => {
    const reading = open(client, work);
    buffer = reading.buffer;
    return () => reader.read(reading);
  };
  const isBuffered = (id: number): boolean => buffer.some((record) => orderOf(record).id === id);
  await live(parts, work, application, 'consumer', reader.flushes === 'at a revocation' ? { isBuffered } : {});
}

export async function plainHandler(program: Program): Promise<void> {
  const parts = partsOf(program);
  const { developer } = parts;
  const form = handlerForm(program, developer);
  const isWorker = program.chance(0.3) && program.choose('a worker');
  const trouble = program.inTurn(troubles.filter((one) => !isWorker || one !== 'one record is stuck'));
  const output = program.pick(outputs.slice(0, isWorker ? 2 : 3));
  const work = new Work(program, parts, { trouble, output, failuresMax: isWorker ? 1 : 4 });
  const deadLetter = (record: Pick<OrderRecord, 'value'>, error: unknown) => work.deadLetter(orderOf(record), error);
  const handlerOf = (handle: Reading['handle']) => form((record: OrderRecord) => handle(orderOf(record)));
  if (isWorker) return plainWorker(parts, work, handlerOf);
  const options = runOptions(program, trouble, deadLetter as never);
  const wrong = program.pick([{ concurrency: Number.NaN }, { retry: 3 }, { concurency: 4 }]);
  developer.mayMake('an option of run is invalid', 0.2);
  const isStuck = trouble === 'one record is stuck';
  const open = consumerOpener(parts, undefined, isStuck);
  const application: Application = (client) => {
    const { consumer, handle } = open(client, work);
    const handler = handlerOf((order) => {
      developer.checkNoticed('an option of run is invalid');
      return handle(order);
    });
    return () =>
      consumer.run({ ...options, ...(developer.makes('an option of run is invalid') && (wrong as object)) }, handler);
  };
  await live(parts, work, application, 'consumer', { isStuck });
}

function plainWorker(
  parts: Parts,
  work: Work,
  handlerOf: (handle: Reading['handle']) => (record: OrderRecord) => unknown,
): Promise<void> {
  const { program } = parts;
  const value = program.sdk.serdes.json<Order>();
  const deadLetter = (record: { value: unknown }, error: unknown) => work.deadLetter(record.value as Order, error);
  const options = { groupId, topics: ['in'], value, deadLetter, retry: { backoffMs: 50 } };
  const application: Application = (client) => {
    const { done } = client.worker<unknown, Order>(options, handlerOf(work.handleIn(client)));
    return () => done;
  };
  return live(parts, work, application, 'worker');
}

function partsOf(program: Program): Parts {
  return { program, ledger: new Ledger(program), developer: new Developer(program) };
}

function runOptions(program: Program, trouble: Trouble, deadLetter: never): RunOptions<unknown, Order> {
  const order = program.some({ orderBy: 'key' }, 0.4);
  if (trouble === 'one record is stuck')
    return { ...order, concurrency: program.pick([2, 3]), retry: { attempts: Number.POSITIVE_INFINITY } };
  const options = { ...order, ...program.some({ concurrency: 4 }) };
  if (trouble === 'some records fail') return options;
  const givesUp = trouble === 'a record is unrecoverable' || program.chance(0.5);
  return { ...options, ...(givesUp && { retry: { attempts: 3 }, deadLetter }) };
}

/** Draws the options and mistakes of a consumer, and returns the function that creates and subscribes it. */
function consumerOpener(parts: Parts, reader?: Reader, isStuck = false): (client: Client, work: Work) => Reading {
  const { program, developer } = parts;
  const group = { groupId, ...program.pick([{ groupProtocol: 'classic', ...session }, { groupProtocol: 'consumer' }]) };
  program.note('the group has', group);
  // A rebalance and the end of a run both wait for a handler that hangs.
  const isStrict = !isStuck && program.chance(0.15);
  if (isStrict) developer.mayMake('onDeserializationError returns nothing');
  developer.mayMake('subscribe is called twice', 0.15);
  let awaitsVisitor = !isStuck && program.chance(reader?.flushes ? 0.7 : 0.15);
  const deserialize = (bytes: Buffer): Order => {
    const order: Order = JSON.parse(`${bytes}`);
    if (isStrict && order.id === 7) throw new RangeError('the order has a newer format');
    return order;
  };
  const onDeserializationError = () => (developer.makes('onDeserializationError returns nothing') ? undefined : 'raw');
  return (client, work) => {
    if (awaitsVisitor) void visitGroup(program, group);
    awaitsVisitor = false;
    const isCorrected = reader?.mistake === 'a reader reads ahead' && !developer.makes(reader.mistake);
    const options: ConsumerOptions<unknown, Order> = {
      ...group,
      autoCommitIntervalMs: 200,
      value: { deserialize },
      ...(isStrict && { onDeserializationError: onDeserializationError as never }),
      ...((isCorrected || reader?.flushes) && { acknowledgementMode: 'explicit' }),
    };
    const reading = { ...parts, consumer: client.consumer(options), handle: work.handleIn(client), buffer: [] };
    reading.consumer.subscribe(['in'], reader?.flushes && { onPartitionsRevoked: () => flush(reading) });
    if (developer.makes('subscribe is called twice')) reading.consumer.subscribe(['other']);
    return reading;
  };
}

/** Runs two lives of the application, and judges them. */
async function live(
  parts: Parts,
  work: Work,
  application: Application,
  reader: 'consumer' | 'worker',
  { isStuck = false, isBuffered }: { isStuck?: boolean; isBuffered?: (id: number) => boolean } = {},
): Promise<void> {
  const { program, ledger } = parts;
  const { stage } = program;
  const history = new History(program, ledger, reader);
  await stage.createTopics('other');
  // Sends wait for a topic that does not exist yet.
  const created = program.sleep(program.pick([0, 1_200])).then(() => stage.createTopics('out'));
  await history.beforeStart(isStuck ? stuckCount : 0);
  if (reader === 'consumer') stage.onCommit((offsets) => ledger.checkCommit(offsets), partitionsMax);
  const waiting = () => ledger.open.filter(({ id }) => !isBuffered?.(id));
  for (const isLast of [false, true]) {
    const stop = supervise(parts, application);
    await history.whileRunning(!isStuck || isLast);
    const passing = () => ledger.open.filter(({ partition }) => partition > 0);
    if (isStuck && !isLast) await ledger.expectNo(passing, 'a stuck record holds up no other partition');
    work.isStuck = false;
    if (isLast || program.chance(0.5)) await ledger.expectNo(waiting, 'every record is handled');
    else await program.sleep(program.moment());
    if (isLast && reader === 'consumer' && isBuffered === undefined)
      await ledger.expectNo(() => ledger.uncommitted, 'a running consumer commits what is handled');
    await stop();
    if (!isLast) await history.whileStopped();
  }
  await created;
  if (reader === 'consumer') await ledger.expectNo(() => ledger.uncommitted, 'close commits the processed records');
  await work.checkSent();
}

/** Calls the main function in a retrying `try`, or restarts the process after an error. Returns how to stop it. */
function supervise({ program, developer }: Parts, application: Application): () => Promise<void> {
  const restarts = program.chance(0.3);
  // A short age of the metadata saves simulated time.
  const options = { ...clientOptions(program, undefined, 0), metadataMaxAgeMs: 500 };
  const isWanted = (): boolean => !program.isClosing && program.violations.size === 0;
  let client: Client | undefined;
  const runProcess = async (own: Client): Promise<void> => {
    const main = application(own);
    while (isWanted()) {
      try {
        await main();
      } catch (error) {
        if (program.isClosing || developer.read(error) || restarts) return;
        await program.sleep(20);
      }
      await program.sleep(0);
    }
  };
  const run = async (): Promise<void> => {
    while (isWanted()) {
      client = new program.sdk.Client(options);
      await runProcess(client).catch((error) => developer.read(error));
      // After an error in RxJS, `close` would wait for the acknowledgement of the failed record.
      await client.close(program.isClosing ? {} : { timeoutMs: 1_000 }).catch(ignore);
      await program.sleep(20);
    }
  };
  program.isClosing = false;
  program.note('the application starts');
  const ended = run();
  return async () => {
    program.note('the application stops');
    program.isClosing = true;
    await Promise.all([client?.close().catch(ignore), ended]);
  };
}
