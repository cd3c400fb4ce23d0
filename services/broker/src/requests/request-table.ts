import { type broker, peerMethods } from '@naru/rpc';
import type { Controller } from '../controller/controller.ts';
import type { ControllerCall } from '../controller/forwarder.ts';
import type { ShareProgress } from '../groups/coordinator/share-progress.ts';
import { logsMax } from '../log/concurrently.ts';
import { digestReadBytes } from '../log/scrub/range-digest.ts';
import type { MetadataPublisher } from '../metadata/metadata-publisher.ts';
import type { PeerChannels } from '../replication/peer-channels.ts';
import { rangeBytesMax, serveRange } from '../replication/range-server.ts';
import type { CleanupWitnesses } from '../replication/removal/cleanup-witnesses.ts';
import { describeExpired } from '../replication/removal/expiry.ts';
import type { RemovalGate } from '../replication/removal/removal-gate.ts';
import type { ReplicaManager } from '../replication/replica-manager.ts';
import type { Authorizer } from '../security/authorizer.ts';
import { controlledShutdownCall } from './admin/controlled-shutdown.ts';
import { awaitMetadata } from './admin/metadata-propagation.ts';
import { interBrokerEntry } from './authorization/inter-broker-acl.ts';
import { clientApis } from './client-apis.ts';
import type { FetchHandler } from './fetch/fetch.ts';
import { largeCost, smallCost } from './limits/request-costs.ts';
import type { ProduceHandler } from './produce/produce.ts';
import type { RequestDependencies } from './request-dependencies.ts';
import type { ShareSessions } from './shares/share-sessions.ts';
import type { TransactionPeer } from './transactions/transaction-peer.ts';
import { entry, type UnaryEntry } from './unary-entry.ts';

/** The requests that this broker serves to clients over gRPC: the streams by name, all others as a table. */
export interface RequestTable {
  readonly produce: ProduceHandler;
  readonly fetch: FetchHandler;
  readonly shares: ShareSessions;
  /** Memory that a produce request needs until it is acknowledged. */
  readonly produceCost: (request: broker.ProduceRequest) => number;
  readonly unary: readonly UnaryEntry[];
}

const requestOverheadBytes = 512;
const partitionOverheadBytes = 256;

export function requestTable(deps: RequestDependencies): RequestTable {
  return {
    produce: deps.produce,
    fetch: deps.fetch,
    shares: deps.shares,
    produceCost: (request) => {
      let bytes = requestOverheadBytes;
      for (const { records } of request.partitions) bytes += records.length + partitionOverheadBytes;
      return bytes;
    },
    unary: clientApis.map(({ method, call, cost }) =>
      entry(method, (request, caller) => call(deps, request, caller), cost),
    ),
  };
}

/**
 * Requests that brokers forward to the controller. Every broker serves them, because it may become the controller, and
 * a request may arrive after it has lost that role. The forwarding broker has already authorized the client.
 */
export function controllerTable(controller: Controller, authorizer: Authorizer): readonly UnaryEntry[] {
  const forwarded = <Request, Response>({ method, answer }: ControllerCall<Request, Response>, cost: number) =>
    interBrokerEntry(authorizer, method, cost, (request) => answer(controller, request));
  return [
    ...clientApis.flatMap(({ atController, cost }) => (atController ? [forwarded(atController, cost)] : [])),
    forwarded(controlledShutdownCall, smallCost),
  ];
}

/** The requests of the replicas of queues to a group coordinator. */
export function shareProgressTable(progress: ShareProgress, authorizer: Authorizer): readonly UnaryEntry[] {
  return [
    interBrokerEntry(authorizer, peerMethods.loadShareStates, largeCost, (request) => progress.load(request)),
    interBrokerEntry(authorizer, peerMethods.loadShareState, largeCost, (request) => progress.loadOne(request)),
    interBrokerEntry(authorizer, peerMethods.writeShareState, smallCost, (request) => progress.write(request)),
    interBrokerEntry(authorizer, peerMethods.listJobHolds, largeCost, (request) => progress.listHolds(request)),
  ];
}

/** Inter-broker requests that do not depend on which broker is the controller. */
export function peerTable(
  publisher: MetadataPublisher,
  { joinTransaction, writeMarkers }: TransactionPeer,
  {
    peers,
    witnesses,
    replicas,
    gate,
  }: { peers: PeerChannels; witnesses: CleanupWitnesses; replicas: ReplicaManager; gate: RemovalGate },
  authorizer: Authorizer,
): readonly UnaryEntry[] {
  return [
    interBrokerEntry(authorizer, peerMethods.awaitMetadata, smallCost, (request) => awaitMetadata(publisher, request)),
    interBrokerEntry(authorizer, peerMethods.joinTransaction, smallCost, joinTransaction),
    interBrokerEntry(authorizer, peerMethods.writeTransactionMarkers, largeCost, writeMarkers),
    interBrokerEntry(authorizer, peerMethods.relay, largeCost, (request) => peers.relay(request)),
    interBrokerEntry(authorizer, peerMethods.describeCleanup, smallCost, async () => witnesses.describe()),
    interBrokerEntry(authorizer, peerMethods.describeExpired, smallCost, (request) =>
      describeExpired(replicas.partitionById(request.topicId, request.partition), request),
    ),
    interBrokerEntry(authorizer, peerMethods.describeRange, digestReadBytes, (request) =>
      gate.comparison.describe(request),
    ),
    interBrokerEntry(authorizer, peerMethods.describeRanges, logsMax * digestReadBytes, (request) =>
      gate.comparison.describeAll(request),
    ),
    interBrokerEntry(authorizer, peerMethods.readRange, rangeBytesMax, (request) =>
      serveRange(replicas.partitionById(request.topicId, request.partition), request),
    ),
  ];
}
