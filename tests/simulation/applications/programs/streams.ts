import type { KStream, Streams, StreamsOptions, Topology } from '@naru/streams';
import { andThen } from '../../../../services/streams/src/awaitable.ts';
import { type Behaviour, careless, listener } from '../callbacks.ts';
import { watched } from '../calls.ts';
import { type Input, Inputs, isBelow, skip } from '../model/inputs.ts';
import { ignore, type Program } from '../program.ts';
import { groupId, session } from '../stage.ts';
import { type Closable, clientOptions, disturb, shutDown } from './lifecycle.ts';
import { Scratch } from './streams-code.ts';
import { producerSettings } from './writer.ts';

type Stream = KStream<unknown, string>;
/** The body of a function of the topology, which is called for the record with this id. */
type Step = <T>(id: string, argument: unknown, result: T) => T;

const isChange = (how?: Behaviour): boolean => how === 'changes its argument' || how === 'overwrites its bytes';

const asynchronous = {
  filter: (stream, step) => stream.filter((record) => step(record.value, record, true)),
  filterNot: (stream, step) => stream.filterNot((record) => step(record.value, record, false)),
  map: (stream, step) => stream.map((record) => step(record.value, record, { key: record.key, value: record.value })),
  mapValues: (stream, step) => stream.mapValues((id) => step(id, id, id), { concurrency: 4 }),
  flatMap: (stream, step) => stream.flatMap((record) => step(record.value, record, [{ ...record }])),
  flatMapValues: (stream, step) => stream.flatMapValues((id) => step(id, id, [id])),
  peek: (stream, step) => stream.peek((record) => step(record.value, record, undefined)),
} satisfies Record<string, (stream: Stream, step: Step) => Stream>;

export async function streamsProgram(program: Program): Promise<void> {
  const { stage } = program;
  const inputs = new Inputs(program);
  await stage.createTopics('in', 'out', 'dead');
  await inputs.write();
  await stage.committed();
  disturb(program);

  const options = streamsOptions(program, inputs);
  const hasStore = program.chance(0.4);
  const topology = topologyOf(program, inputs, hasStore);
  const onEvent = listener(program, 'event listener');
  const instances: Streams[] = [];
  const keepRunning = async (): Promise<void> => {
    while (!program.isClosing) {
      const app = watched(program, 'Streams', new program.sdk.Streams(topology, options));
      instances.push(app);
      app.on(program.pick(['state', 'tasks']), onEvent);
      await app
        .start()
        .then(() => app.ended())
        .catch(ignore);
      await program.sleep(100);
    }
  };
  void keepRunning();
  if (program.chance(0.3)) void program.sleep(program.moment()).then(keepRunning);
  program.actions.push(() => program.pick(instances).metrics());
  let isFinished = false;
  stage.onCommit((offsets) => (isFinished = inputs.all.every((input) => isBelow(input, offsets))));
  const all: Closable = {
    close: (limit) => Promise.all(instances.map((app) => app.close({ ...limit }))).then(ignore),
    [Symbol.asyncDispose]: () => all.close(),
  };
  await shutDown(program, [all], () => isFinished);
  await verify(
    program,
    inputs,
    options.processingGuarantee ? options.processingGuarantee === 'exactly_once_v2' : hasStore,
  );
}

function streamsOptions(program: Program, inputs: Inputs): StreamsOptions {
  const settings = {
    ...clientOptions(program),
    ...program.some({ processingGuarantee: program.pick(['at_least_once', 'exactly_once_v2']) }, 0.4),
    commitInterval: program.pick([20, 200]),
    // The larger buffer has room for a dead letter.
    producer: { ...producerSettings(program), ...program.some({ bufferMemory: 800 }) },
    ...program.pick([{ groupProtocol: 'classic', consumer: session }, { groupProtocol: 'streams' }]),
    ...program.some({ deadLetter: 'dead' }),
  };
  const policy = (name: string): StreamsOptions['onProcessingError'] => {
    const action = program.pick(['skip', 'fail']);
    const body = careless(program, `${name} (${action})`);
    return ({ source, record }) => {
      const failed = inputs.all.filter(
        ({ id, hasFailed }) => hasFailed && id === `${source?.partition}@${source?.offset}`,
      );
      program.check(!program.isClosing, 'no failure during a shutdown reaches an error handler', source);
      const result = body([record, source], action);
      if (result === 'skip' && settings.deadLetter === undefined) skip(failed);
      return result;
    };
  };
  const onError = careless(program, 'onError');
  const handlers = program.some({
    onDeserializationError: policy('onDeserializationError'),
    onProcessingError: policy('onProcessingError'),
    onProductionError: policy('onProductionError'),
    onError: () => onError([], 'replace-thread' as const),
  });
  program.note('the options are', { ...settings, ...handlers });
  return { ...settings, ...handlers, applicationId: groupId, stateDir: false };
}

/** Copies the id of each record to the same partition of `out`, through careless functions. */
function topologyOf(program: Program, inputs: Inputs, hasStore: boolean): Topology {
  const [usesPool, scratch] = [program.chance(0.5), new Scratch()];
  const stepOf = (name: string, isAwaited: boolean): Step => {
    const body = careless(program, name, { isAwaited, carelessness: program.carelessness / 2 });
    return (id, argument, result) => {
      // An earlier function may have replaced the value.
      const { headers = [] } = Object(argument);
      const input: Partial<Input> = inputs.all.find((each) => each.id === id) ?? inputs.find({ headers }) ?? {};
      program.note(`  ${name} receives`, id);
      if (usesPool && program.isClosing) throw new Error('the pool is closed');
      const returned = body([argument], result, (isOk, how) => {
        input.hasFailed ||= !isOk;
        // The function has changed or dropped its own record. It must not affect any other.
        if (isOk && (isChange(how) || how === 'returns nothing'))
          input.hasFailed = input.isDone = input.isSkipped = true;
      });
      input.hasFailed ||= !isAwaited && returned !== result;
      return returned;
    };
  };
  const [read, write] = [stepOf('deserializer', true), stepOf('serializer', true)];
  const [time, select, place] = [stepOf('timestamp', false), stepOf('selectKey', false), stepOf('partitioner', false)];
  const key = program.sdk.serdes[inputs.keySerde]() as never;
  const idOf = (bytes: Buffer): string => JSON.parse(`${bytes}`).id;
  const value = {
    deserialize: (bytes: Buffer) => read(idOf(bytes), bytes, idOf(bytes)),
    serialize: (id: string) => andThen(write(id, id, true), (isOk) => isOk && scratch.write(`${id}`)) as Buffer,
  };
  const builder = new program.sdk.StreamsBuilder();
  let stream: Stream = builder.stream<unknown, string>('in', {
    key,
    value,
    timestamp: (record) => time(record.value, record, record.timestamp),
  });
  const reduce = stepOf('reducer', false);
  if (hasStore) stream.groupByKey({ key, value: program.sdk.serdes.string() }).reduce((_, id) => reduce(id, id, id));
  for (const [name, add] of Object.entries(program.some(asynchronous, 0.3))) stream = add(stream, stepOf(name, true));
  stream
    .selectKey((record) => select(record.value, record, record.key))
    .to('out', { key, value, partitioner: (record) => place(record.value, record, Number(/^1/.test(record.value))) });
  return builder.build();
}

async function verify(program: Program, inputs: Inputs, isExact: boolean): Promise<void> {
  const { stage } = program;
  // No late request of the application may arrive between the reads. The first read waits for open transactions.
  program.sim.network.resetConnections('app');
  await Promise.all([program.sleep(50), stage.read('out'), stage.read('dead')]);
  const offsets = await stage.committed();
  await inputs.readLetters();
  skip(inputs.all.filter(({ isDone }) => isDone));
  // A skipped record is processed out of order if a restart repeats it.
  inputs.passesFailures = true;
  for (const { value } of await stage.read('out')) {
    const input = inputs.all.find(({ id, isSkipped }) => id === `${value}` && !isSkipped);
    if (input === undefined) continue;
    if (isExact || !program.hasExpiredSends) inputs.checkOrder(input, 'partition');
    input.isDone = true;
  }
  inputs.passesFailures = false;
  inputs.checkCommit(offsets);
  if (isExact) await inputs.checkExactlyOnce(offsets);
}
