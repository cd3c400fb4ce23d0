import { setMaxListeners } from 'node:events';
import { peerMethods, RpcError, type UnaryMethod } from '@naru/rpc';
import { longWorkOf, type ObjectStore, ObjectStoreError, objectStoreOf, RateLimit } from '@naru/runtime';
import { BackupAdministration } from '../backup/administration.ts';
import { type BackupContext, problemOf } from '../backup/backup-context.ts';
import { BackupZnode } from '../backup/backup-znode.ts';
import { committedPoint } from '../backup/committed-point.ts';
import { ObjectRepair } from '../backup/object-repair.ts';
import { Participant } from '../backup/participant.ts';
import { PointCache } from '../backup/point-cache.ts';
import { probe } from '../backup/probe.ts';
import { partsWithout } from '../backup/rebuilt-parent.ts';
import { Runner } from '../backup/runner.ts';
import { Spool } from '../backup/spool.ts';
import { ageOf, damageText, overdueText, suspendedText } from '../backup/status.ts';
import { StoreScrubber } from '../backup/store-scrubber.ts';
import { BackupStore } from '../backup-core/backup-store.ts';
import { isPointLost } from '../backup-core/keys.ts';
import type { LogManager } from '../log/log-manager.ts';
import type { BackupState } from '../metadata/backup-state.ts';
import type { StoreUpkeep } from '../replication/tiering/saved-logs.ts';
import { interBrokerEntry } from '../requests/authorization/inter-broker-acl.ts';
import { smallCost } from '../requests/limits/request-costs.ts';
import type { UnaryEntry } from '../requests/unary-entry.ts';
import type { Authorizer } from '../security/authorizer.ts';
import type { BrokerContext } from './broker-context.ts';
import type { Cluster } from './cluster.ts';
import type { Replication } from './replication.ts';

export interface Backup {
  readonly admin: BackupAdministration;
  readonly runner: Runner;
  readonly upkeep: StoreUpkeep;
  /** The store that `/backup` names, also while the backup is suspended or disabled. */
  store(): BackupStore | undefined;
  /** The calls of other brokers. */
  table(authorizer: Authorizer): readonly UnaryEntry[];
}

/** Creates the parts of the backup. They have no timers and make no calls until it is enabled. */
export function prepareBackup(
  broker: BrokerContext,
  { publisher, membership }: Cluster,
  replication: Replication,
  { directories }: LogManager,
): Backup {
  const { runtime, logger, dynamic } = broker;
  const stopping = new AbortController();
  const { signal } = stopping;
  setMaxListeners(0, signal);
  const stores = new Map<string, ObjectStore>();
  const context: BackupContext = {
    brokerId: broker.config['broker.id'],
    // The time of a point must follow neither a jump of this host's clock nor a single other host.
    runtime: { ...runtime, clock: runtime.clock.steady },
    logger,
    publisher,
    peers: replication.peers,
    znode: new BackupZnode(() => membership.session),
    memory: broker.memory,
    points: new PointCache(runtime.clock),
    spreadMsMax: () => dynamic.get('backup.spread.max.ms'),
    storeOf: ({ url, id }) => {
      if (signal.aborted) throw new ObjectStoreError('unavailable', 'the broker is stopping');
      const store = stores.get(url) ?? objectStoreOf(runtime, url);
      stores.set(url, store);
      return new BackupStore(store, id, () => longWorkOf(runtime).next());
    },
    newSpool: (user) =>
      new Spool({ runtime, logger, path: `${directories.online[0]?.path ?? directories.paths[0]}/backup-${user}` }),
    signal,
  };
  const rates = {
    copy: new RateLimit(runtime, () => dynamic.get('remote.log.manager.copy.max.bytes.per.second')),
    fetch: replication.saved.rate,
  };
  const { replicas, gate, saved } = replication;
  const participant = new Participant({ ...context, replicas, saved, delay: gate.start.delay, rates });
  const scrubber = new StoreScrubber(context, rates.fetch, () => dynamic.get('backup.scrub.interval.ms'));
  const runner = new Runner(context, scrubber);
  broker.parts.started('backup', () => {
    stopping.abort();
    participant.close();
    for (const store of stores.values()) store.close();
  });
  observe(broker, context, participant, runner);
  const backup: Backup = {
    admin: new BackupAdministration(context, scrubber),
    runner,
    upkeep: upkeepOf(context, scrubber, rates),
    store: () => publisher.image.backup && context.storeOf(publisher.image.backup),
    table: (authorizer) => [
      entryOf(authorizer, peerMethods.probeBackup, (request) => probe(context, request)),
      entryOf(authorizer, peerMethods.joinRound, (request) => participant.join(request)),
      entryOf(authorizer, peerMethods.holdCut, (request) => participant.hold(request)),
      entryOf(authorizer, peerMethods.releaseCut, (request) => participant.release(request)),
      entryOf(authorizer, peerMethods.savePartition, (request) => participant.save(request)),
      entryOf(authorizer, peerMethods.repairObject, (request) => participant.repair(request)),
    ],
  };
  broker.late.backup = backup;
  return backup;
}

function upkeepOf(
  context: BackupContext,
  scrubber: StoreScrubber,
  rates: Readonly<Record<'copy' | 'fetch', RateLimit>>,
): StoreUpkeep {
  const { runtime, signal } = context;
  const repairs = new ObjectRepair(context, rates);
  const step = (_?: string, bytes = 0): Promise<void> => rates.fetch.take(bytes, signal).catch(() => {});
  return {
    repair: (...what) => repairs.repair(...what),
    suspect: (key) => scrubber.suspect(key),
    // A reader waits neither for other brokers nor for the coordinators.
    committedPoint: (state) =>
      committedPoint(context, state, async () => {
        if (!isPointLost(state)) void scrubber.checkPoint();
      }),
    partsWithout: (store, lost) => partsWithout({ store, step, terms: { timeMs: runtime.clock.wallMs() } }, lost),
  };
}

function entryOf<Request, Response>(
  authorizer: Authorizer,
  method: UnaryMethod<Request, Response>,
  handle: (request: Request) => Promise<Response> | Response,
): UnaryEntry {
  return interBrokerEntry(authorizer, method, smallCost, async (request) => {
    try {
      return await handle(request);
    } catch (error) {
      throw new RpcError(error instanceof ObjectStoreError ? 'aborted' : 'failed-precondition', problemOf(error));
    }
  });
}

/** Every broker measures the age itself, so a runner that has stopped silently is noticed. */
function observe(
  { metrics, health }: BrokerContext,
  context: BackupContext,
  participant: Participant,
  runner: Runner,
): void {
  const { publisher, runtime } = context;
  const nowMs = (): number => runtime.clock.wallMs();
  health.conditions.watch('backup-overdue', { trouble: () => overdueText(publisher.image, nowMs) });
  health.conditions.watch('backup-suspended', { trouble: () => suspendedText(publisher.image) });
  health.conditions.watch('backup-damaged', { trouble: () => damageText(publisher.image.backup) });
  health.conditions.watch('backup-impaired', {
    trouble: () => (publisher.image.backup?.isEnabled ? (participant.problem ?? runner.expiryProblem) : undefined),
  });
  const gauge = (name: string, help: string, read: (state: BackupState) => number | undefined): void => {
    metrics.gauge(name, help, () => (publisher.image.backup?.isEnabled ? read(publisher.image.backup) : undefined));
  };
  gauge(
    'naru_backup_age_seconds',
    'Time since the last complete restore point, or since the backup was enabled',
    (state) => ageOf(state, nowMs()) / 1_000,
  );
  gauge('naru_backup_interval_seconds', 'Time between scheduled restore points', (state) => state.intervalMs / 1_000);
  gauge('naru_backup_failed_rounds', 'Consecutive rounds without a complete restore point', (state) => state.failures);
  gauge(
    'naru_backup_hold_seconds',
    'Time for which the latest cut has delayed acknowledgements on this broker',
    () => participant.heldMs / 1_000,
  );
}
