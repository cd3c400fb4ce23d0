/** Streams without an option for safety. It is stopped once, and restarted after errors. */
import { isDeepStrictEqual } from 'node:util';
import type { Streams, StreamsOptions, Topology } from '@naru/streams';
import type { Program } from '../program.ts';
import { clientOptions } from '../programs/lifecycle.ts';
import { groupId, session } from '../stage.ts';
import { Developer, Outage } from './developer.ts';
import { History } from './history.ts';
import { Ledger, type Order } from './ledger.ts';
import { handlerForm } from './work.ts';

/** The share of the programs that make each choice. */
export const streamsChoices = {
  'a store counts': 0.75,
  'a function throws once': 0.75,
  'a branch changes its value': 0.35,
};

export async function plainStreams(program: Program): Promise<void> {
  const { stage } = program;
  const [ledger, developer] = [new Ledger(program), new Developer(program)];
  const history = new History(program, ledger, 'Streams');
  const [counts, throws, changes] = Object.entries(streamsChoices).map(
    ([choice, share]) => program.chance(share) && program.choose(choice),
  );
  const build = topologyBuilder(program, ledger, developer, { counts, throws, changes });
  const group = program.pick([{ groupProtocol: 'classic', consumer: session }, { groupProtocol: 'streams' }]);
  const settings = { applicationId: groupId, stateDir: false, commitInterval: 100 } as const;
  const options = { ...clientOptions(program, undefined, 0), ...group, ...settings };
  await stage.createTopics('out', 'other', 'counts');
  await history.beforeStart();
  stage.onCommit((offsets) => ledger.checkCommit(offsets));
  for (const isLast of [false, true]) {
    const stop = supervise(program, developer, build, options);
    // Streams refuses a number of partitions that its changelogs do not have.
    await history.whileRunning(false);
    if (isLast || program.chance(0.5)) await ledger.expectNo(() => ledger.uncommitted, 'every record is handled');
    await stop();
    if (!isLast) await history.whileStopped();
  }

  const archived: Order[] = (await stage.read('out')).map(({ value }) => JSON.parse(`${value}`));
  const missing = ledger.due.find(({ id }) => !archived.some((order) => order?.id === id));
  const changed = archived.find((order) => order?.card.number === undefined);
  program.check(missing === undefined, 'every record has a result or a dead letter', missing);
  program.check(changed === undefined, 'a branch does not change the records of another', changed);
  if (!counts) return;
  const seen = new Map((await stage.read('counts')).map(({ key, value }) => [`${key}`, Number(`${value}`)]));
  const expected = new Map([...Map.groupBy(ledger.due, ({ key }) => key)].map(([key, all]) => [key, all.length]));
  program.check(isDeepStrictEqual(seen, expected), 'a store counts each record once', seen, expected);
}

function topologyBuilder(
  program: Program,
  ledger: Ledger,
  developer: Developer,
  { counts, throws, changes }: Record<'counts' | 'throws' | 'changes', boolean | undefined>,
): () => Topology {
  const { serdes, StreamsBuilder } = program.sdk;
  const form = handlerForm(program, developer);
  const [stored, failing] = [program.some({ caching: false }), program.pick([5, 7, 13, 26])];
  let willThrow = throws;
  developer.mayMake('an option of Streams is misnamed', 0.25);
  developer.mayMake('a value is undefined', 0.25);
  const handle = async ({ value }: { value: Order }): Promise<void> => {
    developer.checkNoticed('an option of Streams is misnamed');
    await program.sleep(1);
    if (willThrow && value.id === failing) {
      willThrow = false;
      throw new Outage(`record ${failing} has failed`);
    }
    ledger.handle(value.id);
  };
  return () => {
    const builder = new StreamsBuilder();
    const misnamed = developer.makes('an option of Streams is misnamed') && { timestampExtractor: () => 0 };
    const text = serdes.string();
    const orders = builder.stream<string, Order>('in', { key: text, value: serdes.json(), ...(misnamed as object) });
    if (changes)
      orders.mapValues((order) => (delete order.card.number ? order : order)).to('other', { value: serdes.json() });
    if (counts) orders.groupByKey().count(stored).toStream().mapValues(String).to('counts', { key: text, value: text });
    const isUndefined = developer.makes('a value is undefined');
    orders.mapValues((order) => (isUndefined ? (undefined as never) : order)).to('out', { value: serdes.json() });
    orders.forEach(form(handle));
    return builder.build();
  };
}

/** Starts a new instance whenever one has failed. Returns how to stop it. */
function supervise(
  program: Program,
  developer: Developer,
  build: () => Topology,
  options: StreamsOptions,
): () => Promise<void> {
  let app: Streams | undefined;
  let isStopping = false;
  const run = async (): Promise<void> => {
    while (!isStopping && program.violations.size === 0) {
      try {
        app = new program.sdk.Streams(build(), options);
        await app.start();
        await app.ended();
      } catch (error) {
        if (!isStopping) developer.read(error);
      }
      await program.sleep(50);
    }
  };
  program.note('the application starts');
  const ended = run();
  return async () => {
    program.note('the application stops');
    isStopping = true;
    await Promise.all([app?.close(), ended]);
  };
}
