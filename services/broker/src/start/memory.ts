import { longWorkOf, type Runtime, type Steps, type Timer, untilNextTick } from '@naru/runtime';
import type { ProcessLoad } from '@naru/service-process';
import type { BrokerConfig } from '../config/broker-config.ts';
import type { DynamicConfig } from '../config/dynamic-config.ts';
import type { ListenerSet } from '../listeners/listener-set.ts';
import { LogMemory } from '../log/log-memory.ts';
import { MemoryBudget } from '../memory/budget.ts';
import { type StateKind, stateKinds } from '../memory/sizes.ts';
import { MemoryCensus } from '../observability/memory-census.ts';
import { MemoryNeighbours } from '../observability/memory-neighbours.ts';
import type { BrokerContext } from './broker-context.ts';
import type { ServingParts } from './requests.ts';

const intervalsMs = { update: 500, walk: 5_000 };

/** The budget exists before the logs are opened, because their recovery must stay within it. */
export function openBudget(
  { clock }: Runtime,
  config: BrokerConfig,
  dynamic: DynamicConfig,
  load: ProcessLoad | undefined,
): Pick<BrokerContext, 'memory' | 'logMemory'> {
  const limitBytes = config['memory.budget.bytes'] ?? load?.heap?.limitBytes ?? -1;
  const memory = new MemoryBudget(limitBytes > 0 ? limitBytes : Number.POSITIVE_INFINITY, clock, load?.heap);
  const logMemory = new LogMemory(memory, {
    expirationMs: () => dynamic.get('producer.id.expiration.ms'),
    retryMs: config['producer.id.eviction.min.idle.ms'],
  });
  return { memory, logMemory };
}

/** Keeps the budget current, and frees memory when it runs short. */
export function watchMemory(
  context: BrokerContext,
  serving: Omit<ServingParts, 'neighbours'>,
  listeners: ListenerSet,
): MemoryNeighbours {
  const { runtime, config, logger, memory: budget, logMemory, parts } = context;
  const { clock, timers } = runtime;
  const { cluster, replication, groups, transactions, shares, schedules, activity } = serving;
  const { logs, peers, witnesses } = replication;
  const self = { brokerId: config['broker.id'], image: () => cluster.publisher.image };
  const coordinators = { groups: groups.coordinator, transactions: transactions.coordinator };
  const census = new MemoryCensus(budget, { ...self, ...coordinators, logs, shares, schedules });
  const neighbours = new MemoryNeighbours({ ...self, budget, clock, peers, coordinators: activity.coordinators });
  const running = new Map<number, Timer>();
  const repeat = (intervalMs: number, work: () => Steps): void => {
    const run = async (): Promise<void> => {
      await longWorkOf(runtime)
        .run(work())
        .catch((error: unknown) => logger.error({ err: error }, 'could not update the budget of memory'));
      if (running.size > 0) repeat(intervalMs, work);
    };
    running.set(intervalMs, timers.after(untilNextTick(clock, intervalMs), run));
  };
  repeat(intervalsMs.update, function* () {
    yield* census.countMetadata();
    budget.neighbours = neighbours.current;
    budget.update();
    neighbours.send(census.failoverBytes());
    void neighbours.askCoordinators();
  });
  repeat(intervalsMs.walk, function* () {
    void budget.resident?.stalledPeers(config['response.read.timeout.ms']).then((all) => listeners.closeStalled(all));
    yield* census.countRest();
    budget.owners.removeSilent(clock.monotonicMs());
    if (budget.demands('shrink-caches')) yield* transactions.markers.releaseForgotten();
    if (budget.demands('drop-expired-producers'))
      yield* logMemory.evictProducers(() => logs.logs, witnesses.agreedMs());
  });
  parts.started('memory budget', () => {
    for (const timer of running.values()) timer.cancel();
    running.clear();
  });
  reportMemory(context);
  return neighbours;
}

function reportMemory({ memory, logMemory, health, metrics }: BrokerContext): void {
  health.conditions.watch('memory-filling', {
    trouble: () => (memory.isFilling && !memory.isFull ? `the memory is filling up: ${memory.describe()}` : undefined),
    over: () => (memory.isFull ? 'the memory is now full' : undefined),
  });
  health.conditions.watch('memory-full', {
    trouble: () =>
      memory.isFull
        ? `refusing the new state of the largest clients for lack of memory: ${memory.describe()}`
        : undefined,
  });
  for (const kind of [...(Object.keys(stateKinds) as StateKind[]), 'other' as const]) {
    metrics.gauge('naru_memory_state_bytes', 'Estimated memory of each kind of state', () => memory.bytesOf(kind), {
      kind,
    });
  }
  metrics.gauge(
    'naru_memory_budget_ratio',
    'Share of the budget of memory that is in use or reserved',
    () => memory.share,
  );
  metrics.total('naru_memory_refusals_total', 'Requests for new state that were refused', () => memory.refusalsCount);
  metrics.total('naru_evicted_producers_total', 'Idle producers that were removed early', () => logMemory.evictedCount);
}
