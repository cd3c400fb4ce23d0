import { coordinatorStatus } from '@naru/coordinator-client';
import type { LogThreshold } from '@naru/observability';
import {
  unary as bindUnary,
  peerMethods,
  type Rpc,
  RpcError,
  type RpcHost,
  replicationMethods,
  withReflection,
} from '@naru/rpc';
import { TurnScheduler, workersOf } from '@naru/runtime';
import { brokerConfigDefinition } from '../config/broker-config.ts';
import { dynamicConfigDefinition } from '../config/dynamic-config.ts';
import { listenerSettingOf } from '../config/listener-settings.ts';
import { absentBrokers } from '../controller/core/absent-brokers.ts';
import { defaultFactorOf } from '../controller/core/topic-replicas.ts';
import { clientServices, unaryServices } from '../listeners/grpc/grpc-services.ts';
import { KafkaListener } from '../listeners/kafka/kafka-listener.ts';
import { ClientLimits } from '../listeners/limits/client-limits.ts';
import { QuotaEnforcer } from '../listeners/limits/quota-enforcer.ts';
import { RequestBudget } from '../listeners/limits/request-budget.ts';
import type { ListenerSet } from '../listeners/listener-set.ts';
import type { SharedResources } from '../listeners/shared-resources.ts';
import { logConfigDefinition } from '../log/log-config.ts';
import type { ProducerIds } from '../metadata/producer-ids.ts';
import type { MemoryNeighbours } from '../observability/memory-neighbours.ts';
import { ReplicaFetchServer } from '../replication/replica-fetch-server.ts';
import { MetadataPropagation } from '../requests/admin/metadata-propagation.ts';
import { followerDenial, interBrokerEntry } from '../requests/authorization/inter-broker-acl.ts';
import { onlyFromBrokers } from '../requests/authorization/inter-broker-identity.ts';
import { withDelegation } from '../requests/delegation.ts';
import { FetchHandler } from '../requests/fetch/fetch.ts';
import { ReplicaSelector } from '../requests/fetch/replica-selector.ts';
import type { GroupDependencies } from '../requests/groups/group-dependencies.ts';
import { kafkaRegistry } from '../requests/kafka/registry.ts';
import { largeCost, smallCost } from '../requests/limits/request-costs.ts';
import { ResponseMemory } from '../requests/limits/response-memory.ts';
import { ListOffsetsHandler } from '../requests/list-offsets.ts';
import { ProduceHandler } from '../requests/produce/produce.ts';
import { Recompressor } from '../requests/produce/recompressor.ts';
import type { DecodeLimits } from '../requests/produce/record-validation.ts';
import type { RequestDependencies } from '../requests/request-dependencies.ts';
import { controllerTable, peerTable, requestTable, shareProgressTable } from '../requests/request-table.ts';
import { ShareSessions } from '../requests/shares/share-sessions.ts';
import { appendDelivery } from '../schedules/append-delivery.ts';
import type { ScheduleCoordinator } from '../schedules/schedule-coordinator.ts';
import type { BrokerGate } from '../security/broker-gate.ts';
import type { ClientSession } from '../security/caller.ts';
import { ConnectionRates } from '../security/quotas/connection-rates.ts';
import type { AuthenticationRules } from '../security/sasl/authenticator.ts';
import type { ShareLeader } from '../shares/share-leader.ts';
import { signInOf } from './authentication.ts';
import { aclsOf, type ClientRules } from './authorizer.ts';
import type { Backup } from './backup.ts';
import type { BrokerContext } from './broker-context.ts';
import type { Cluster } from './cluster.ts';
import type { Control } from './controller.ts';
import { type Activity, activityTable } from './history.ts';
import type { Replication } from './replication.ts';
import { shareLeaderTable } from './shares.ts';
import type { ProbeHandler } from './slow-hosts.ts';
import type { Transactions } from './transactions.ts';

/** The running parts that requests are served from. */
export interface ServingParts {
  readonly cluster: Cluster;
  readonly replication: Replication;
  readonly control: Control;
  readonly groups: GroupDependencies;
  readonly transactions: Transactions;
  readonly shares: ShareLeader;
  readonly schedules: ScheduleCoordinator;
  readonly rules: ClientRules;
  readonly backup: Backup;
  readonly producerIds: ProducerIds;
  readonly rpc: Rpc;
  readonly gate: BrokerGate;
  readonly logins: ReadonlyMap<string, AuthenticationRules>;
  readonly activity: Activity;
  readonly probe: ProbeHandler;
  readonly neighbours: MemoryNeighbours;
  readonly logThreshold: LogThreshold | undefined;
}

function fetchHandlerOf({ runtime, config, late, memory }: BrokerContext, serving: ServingParts): FetchHandler {
  const { replicas, leaders, deadlines, turnEnd } = serving.replication;
  return new FetchHandler({
    budget: memory,
    authorizer: serving.rules.authorizer,
    replicas,
    leaders,
    selector: new ReplicaSelector(config, serving.cluster.publisher, runtime.clock),
    deadlines,
    turnEnd,
    responseBytesMax: config['fetch.max.bytes'],
    addedWaitMs: () => late.slowHosts?.addedWaitMs ?? 0,
  });
}

/** Creates the handlers of all client requests. */
export function createHandlers(context: BrokerContext, serving: ServingParts): RequestDependencies {
  const { runtime, config, dynamic } = context;
  const { cluster, replication, control, groups, logThreshold } = serving;
  const { clock, random } = runtime;
  const { replicas, leaders, deadlines } = replication;
  const { publisher } = cluster;
  const brokerId = config['broker.id'];
  const { authorizer, quotas } = serving.rules;
  const scheduler = new TurnScheduler(runtime);
  const creationLimits = {
    partitionsMax: config['request.max.new.partitions'],
    defaultPartitions: config['num.partitions'],
  };
  return {
    authorizer,
    audit: context.audit,
    memory: context.memory,
    currency: replication.currency,
    scheduler,
    signIn: signInOf(context, publisher, serving.logins),
    acls: aclsOf(context, cluster, serving.rpc, serving.replication.peers),
    quotas,
    schedules: serving.schedules,
    groups,
    produce: new ProduceHandler({
      authorizer,
      replicas,
      deadlines,
      clock,
      timers: runtime.timers,
      memory: context.memory,
      workers: workersOf(runtime),
      recompressor: recompressorOf(context),
      scheduler,
      decodeLimits: decodeLimitsOf(context),
      transactions: serving.transactions.links,
    }),
    fetch: fetchHandlerOf(context, serving),
    shares: new ShareSessions(serving.shares, authorizer),
    listOffsets: new ListOffsetsHandler(replicas, leaders, scheduler, context.config['request.max.scanned.bytes']),
    logs: { runtime, replicas, deadlines, publisher, storage: replication.logs, volume: runtime.disk },
    backup: serving.backup.admin,
    health: serving.activity,
    producerIds: serving.producerIds,
    transactions: serving.transactions,
    admin: { publisher, forwarder: control.forwarder, clock, random, creationLimits },
    describe: {
      publisher,
      brokerId,
      topicSettings: logConfigDefinition.settings,
      topicDefaults: () => dynamic.topicDefaults,
      defaultFactor: () =>
        defaultFactorOf({ image: publisher.image, away: absentBrokers(publisher.image, clock.wallMs()) }),
      dynamic,
      dynamicSettings: dynamicConfigDefinition.settings,
      brokerSettings: brokerConfigDefinition.settings,
      brokerValues: config,
      listenerSettings: config.listenerSettings,
      listenerSettingOf,
      logThreshold,
      logger: context.logger,
    },
  };
}

function recompressorOf({ runtime, logger, dynamic }: BrokerContext): Recompressor {
  const isEnabled = (): boolean => dynamic.get('log.recompression.enable');
  return new Recompressor({ workers: workersOf(runtime), logger, isEnabled });
}

function decodeLimitsOf({ config }: BrokerContext): DecodeLimits {
  return { batchBytesMax: config['batch.max.decoded.bytes'], requestBytesMax: config['request.max.decoded.bytes'] };
}

export type ClientResources = SharedResources & { readonly quotas: QuotaEnforcer };

/**
 * Serves clients and other brokers on all listeners, over gRPC and Kafka's protocol. Returns the resources that all
 * clients share.
 */
export function serve(
  context: BrokerContext,
  serving: ServingParts,
  handlers: RequestDependencies,
  listeners: ListenerSet,
): ClientResources {
  const { runtime, config, dynamic, requests, parts } = context;
  const budget = new RequestBudget(() => config['queued.max.request.bytes'], context.memory.resident);
  const clientLimits = clientLimitsOf(context, handlers);
  const shared = { budget, requests, clientLimits, quotas: new QuotaEnforcer(handlers.quotas, runtime) };
  const kafka = kafkaFront(context, serving, handlers, shared);
  const { connection: addresses, windowMs } = handlers.quotas;
  const rates = new ConnectionRates({
    addresses,
    perSecond: () => dynamic.get('max.connection.creation.rate'),
    ofListener: (name) => dynamic.limitOf(name, 'max.connection.creation.rate'),
    windowMs,
    nowMs: () => runtime.clock.monotonicMs(),
  });
  listeners.serve(grpcHosts(context, serving, handlers, shared), kafka, rates);
  const { publisher } = serving.cluster;
  let { users } = publisher.image;
  publisher.subscribe((image) => {
    if (image.users !== users) listeners.closeDeletedUsers();
    users = image.users;
  });
  parts.started('client connections', () => {
    clientLimits.responses.close();
    return listeners.closeForClients();
  });
  return shared;
}

function clientLimitsOf(
  { runtime, config, logger, metrics }: BrokerContext,
  { scheduler, admin }: RequestDependencies,
): ClientLimits {
  const limits = {
    bytesMax: () => config['queued.max.response.bytes'],
    readTimeoutMs: config['response.read.timeout.ms'],
    idleMsMax: config['connections.max.idle.ms'],
  };
  const responses = new ResponseMemory(limits, runtime);
  metrics.gauge(
    'naru_unread_response_bytes',
    'Bytes of responses that clients have not read yet',
    () => responses.bytes,
  );
  return new ClientLimits({
    scheduler,
    responses,
    entriesMax: config['request.max.entries'],
    clusterEntries: () => {
      let count = 0;
      for (const { partitions } of admin.publisher.image.topics.values()) count += 1 + partitions.length;
      return count;
    },
    onClosed: (host, reason) => logger.warn({ host, reason }, 'closed a gRPC connection'),
  });
}

function kafkaFront(
  { runtime, coordinatorRuntime, config, logger, audit }: BrokerContext,
  { replication, cluster: { publisher, coordinators }, rpc }: ServingParts,
  handlers: RequestDependencies,
  shared: SharedResources,
): KafkaListener {
  const { clock, timers } = runtime;
  const self = { brokerId: config['broker.id'], interBrokerListener: config.listening.interBroker };
  return new KafkaListener({
    registry: kafkaRegistry({
      ...handlers,
      replicas: replication.replicas,
      leaders: replication.leaders,
      autoCreateTopics: config['auto.create.topics.enable'],
      coordinators: {
        get servers() {
          return coordinators.addresses;
        },
        status: (address) => coordinatorStatus(coordinatorRuntime, address, { timeoutMs: 1_000 }),
      },
      propagation: new MetadataPropagation({ ...self, rpc, peers: replication.peers, publisher, timers, clock }),
      logger,
    }),
    ...shared,
    limits: {
      idleMsMax: config['connections.max.idle.ms'],
      frameBytesMax: config['socket.request.max.bytes'],
      receivedBytesMax: () => config['queued.max.request.bytes'],
    },
    clock,
    timers,
    logger,
    audit,
  });
}

function grpcHosts(
  { runtime, config, logger, requests }: BrokerContext,
  { cluster, replication, control, transactions, rpc, gate, activity, backup, neighbours, probe }: ServingParts,
  handlers: RequestDependencies,
  shared: SharedResources,
): (isForBrokers: boolean) => RpcHost {
  const { replicas: source, deadlines, turnEnd } = replication;
  const { authorizer } = handlers;
  const refusalOf = (session: unknown, replicaId: number): string | undefined => {
    const client = session as ClientSession;
    return gate.refusalOf(client, replicaId) ?? followerDenial(authorizer, client);
  };
  const { clock } = runtime;
  const fetchServer = new ReplicaFetchServer({ source, deadlines, turnEnd, clock, logger, requests, refusalOf });
  // A probe that waited for the memory of requests would make a broker at full load appear silent.
  const probes = bindUnary(replicationMethods.probe, (request, { session }) => {
    const refusal = refusalOf(session, request.brokerId);
    if (refusal !== undefined) throw new RpcError('permission-denied', refusal);
    return probe(request);
  });
  const { unary, ...streams } = requestTable(handlers);
  const table = { ...streams, unary: withDelegation(unary, gate, handlers) };
  const fromBrokers = onlyFromBrokers(
    [
      ...shareProgressTable(handlers.groups.coordinator.shareProgress, authorizer),
      ...controllerTable(control.controller, authorizer),
      ...peerTable(cluster.publisher, transactions.peer, replication, authorizer),
      ...backup.table(authorizer),
      interBrokerEntry(authorizer, peerMethods.reportMemory, smallCost, (report) => neighbours.receive(report)),
      ...activityTable(activity, authorizer),
      ...shareLeaderTable(handlers.shares.leader, authorizer),
      interBrokerEntry(authorizer, peerMethods.deliverScheduled, largeCost, (request) =>
        appendDelivery(handlers.schedules.context, request),
      ),
    ],
    gate,
  );
  const between = { ...shared, quotas: undefined, clientLimits: undefined };
  return (isForBrokers) => {
    const forBrokers = [fetchServer.binding(), probes, ...unaryServices(fromBrokers, between)];
    const services = [...clientServices(table, shared), ...(isForBrokers ? forBrokers : [])];
    return rpc.host(withReflection(services), {
      messageBytesMax: config['socket.request.max.bytes'],
      refuseMessage: (partBytes, message) => shared.budget.receive(partBytes, message),
      idleMsMax: config['connections.max.idle.ms'],
      // `ListenerSet` limits the connections.
      connectionsMax: Number.POSITIVE_INFINITY,
    });
  };
}
