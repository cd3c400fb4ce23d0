import {
  type broker,
  brokerMethods,
  controllerMethods,
  groupMethods,
  peerMethods,
  rebalancerMethods,
  transactionMethods,
} from '@naru/rpc';
import type { Controller } from '../controller/controller.ts';
import type { MetadataPublisher } from '../metadata/metadata-publisher.ts';
import type { PeerChannels } from '../replication/peer-channels.ts';
import { rangeBytesMax, serveRange } from '../replication/range-server.ts';
import type { CleanupWitnesses } from '../replication/removal/cleanup-witnesses.ts';
import type { ReplicaManager } from '../replication/replica-manager.ts';
import type { Authorizer } from '../security/authorizer.ts';
import { alterConfigsAtController } from './admin/alter-configs.ts';
import { alterClientQuotasAtController } from './admin/client-quotas.ts';
import { controlledShutdownAtController } from './admin/controlled-shutdown.ts';
import { createPartitionsAtController } from './admin/create-partitions.ts';
import { createTopicsAtController } from './admin/create-topics.ts';
import { deleteTopicsAtController } from './admin/delete-topics.ts';
import { electLeadersAtController } from './admin/elect-leaders.ts';
import { awaitMetadata } from './admin/metadata-propagation.ts';
import { readReplicaBytesMax } from './admin/read-replica.ts';
import { alterPartitionReassignmentsAtController } from './admin/reassignments.ts';
import { alterScramCredentialsAtController } from './admin/scram-credentials.ts';
import { checkWith } from './authorization/authorized-call.ts';
import { fromBroker } from './authorization/inter-broker-acl.ts';
import type { ServedRequests } from './client-calls.ts';
import type { FetchHandler } from './fetch/fetch.ts';
import { withTopicCreation } from './groups/streams-group-heartbeat.ts';
import type { ProduceHandler } from './produce/produce.ts';
import type { TransactionPeer } from './transactions/transaction-peer.ts';
import { entry, type UnaryEntry } from './unary-entry.ts';

/** The requests that this broker serves to clients over gRPC: produce and fetch by name, all others as a table. */
export interface RequestTable {
  readonly produce: ProduceHandler;
  readonly fetch: FetchHandler;
  /** Memory that a produce request needs until it is acknowledged. */
  readonly produceCost: (request: broker.ProduceRequest) => number;
  readonly unary: readonly UnaryEntry[];
}

const requestOverheadBytes = 512;
const partitionOverheadBytes = 256;
const smallCost = 4_096;
/** For the metadata of a large cluster, requests about many partitions, and changes that wait for the controller. */
const largeCost = 65_536;

export function requestTable({ produce, fetch, calls }: ServedRequests): RequestTable {
  return {
    produce,
    fetch,
    produceCost: (request) => {
      let bytes = requestOverheadBytes;
      for (const { records } of request.partitions) bytes += records.length + partitionOverheadBytes;
      return bytes;
    },
    unary: [
      entry(brokerMethods.authenticate, calls.authenticate, smallCost),
      entry(brokerMethods.alterUserScramCredentials, calls.alterUserScramCredentials, largeCost),
      entry(brokerMethods.describeUserScramCredentials, calls.describeUserScramCredentials, largeCost),
      entry(brokerMethods.metadata, calls.metadata, largeCost),
      entry(brokerMethods.listOffsets, calls.listOffsets, smallCost),
      entry(brokerMethods.initProducerId, calls.initProducerId, smallCost),
      entry(brokerMethods.createTopics, calls.createTopics, largeCost),
      entry(brokerMethods.deleteTopics, calls.deleteTopics, largeCost),
      entry(brokerMethods.createPartitions, calls.createPartitions, largeCost),
      entry(brokerMethods.describeConfigs, calls.describeConfigs, largeCost),
      entry(brokerMethods.alterConfigs, calls.alterConfigs, largeCost),
      entry(brokerMethods.alterPartitionReassignments, calls.alterPartitionReassignments, largeCost),
      entry(brokerMethods.listPartitionReassignments, calls.listPartitionReassignments, largeCost),
      entry(brokerMethods.deleteRecords, calls.deleteRecords, largeCost),
      entry(brokerMethods.describeLogDirs, calls.describeLogDirs, largeCost),
      entry(brokerMethods.alterReplicaLogDirs, calls.alterReplicaLogDirs, largeCost),
      entry(brokerMethods.describeProducers, calls.describeProducers, largeCost),
      entry(brokerMethods.readReplica, calls.readReplica, readReplicaBytesMax),
      entry(brokerMethods.electLeaders, calls.electLeaders, largeCost),
      entry(brokerMethods.unregisterBroker, calls.unregisterBroker, smallCost),
      entry(brokerMethods.describeClientQuotas, calls.describeClientQuotas, largeCost),
      entry(brokerMethods.alterClientQuotas, calls.alterClientQuotas, largeCost),
      entry(brokerMethods.describeAcls, calls.describeAcls, largeCost),
      entry(brokerMethods.createAcls, calls.createAcls, largeCost),
      entry(brokerMethods.deleteAcls, calls.deleteAcls, largeCost),
      entry(rebalancerMethods.alterRebalance, calls.alterRebalance, largeCost),
      entry(rebalancerMethods.describeRebalance, calls.describeRebalance, largeCost),
      entry(transactionMethods.endTransaction, calls.endTransaction, smallCost),
      entry(transactionMethods.commitTransactionOffsets, calls.commitTransactionOffsets, largeCost),
      entry(transactionMethods.listTransactions, calls.listTransactions, largeCost),
      entry(transactionMethods.describeTransactions, calls.describeTransactions, largeCost),
      entry(transactionMethods.writeMarkers, calls.writeMarkers, largeCost),
      entry(groupMethods.findCoordinator, calls.findCoordinator, smallCost),
      entry(groupMethods.joinGroup, calls.joinGroup, smallCost),
      entry(groupMethods.syncGroup, calls.syncGroup, smallCost),
      entry(groupMethods.heartbeat, calls.heartbeat, smallCost),
      entry(groupMethods.leaveGroup, calls.leaveGroup, smallCost),
      entry(groupMethods.offsetCommit, calls.offsetCommit, largeCost),
      entry(groupMethods.offsetFetch, calls.offsetFetch, largeCost),
      entry(groupMethods.listGroups, calls.listGroups, largeCost),
      entry(groupMethods.describeGroups, calls.describeGroups, largeCost),
      entry(groupMethods.deleteGroups, calls.deleteGroups, largeCost),
      entry(groupMethods.offsetDelete, calls.offsetDelete, smallCost),
      entry(groupMethods.consumerGroupHeartbeat, calls.consumerGroupHeartbeat, smallCost),
      entry(groupMethods.consumerGroupDescribe, calls.consumerGroupDescribe, largeCost),
      entry(
        groupMethods.streamsGroupHeartbeat,
        withTopicCreation(calls.streamsGroupHeartbeat, calls.createTopics),
        smallCost,
      ),
      entry(groupMethods.streamsGroupDescribe, calls.streamsGroupDescribe, largeCost),
    ],
  };
}

/**
 * Requests that brokers forward to the controller. Every broker serves them, because it may become the controller, and
 * a request may arrive after it has lost that role. The forwarding broker has already authorized the client.
 */
export function controllerTable(controller: Controller, authorizer: Authorizer): readonly UnaryEntry[] {
  const check = checkWith(authorizer);
  const forwarded = <Request, Response>(handler: (controller: Controller, request: Request) => Promise<Response>) =>
    check(fromBroker<Request, Response>(), (request) => handler(controller, request));
  return [
    entry(controllerMethods.createTopics, forwarded(createTopicsAtController), largeCost),
    entry(controllerMethods.deleteTopics, forwarded(deleteTopicsAtController), largeCost),
    entry(controllerMethods.createPartitions, forwarded(createPartitionsAtController), largeCost),
    entry(controllerMethods.alterConfigs, forwarded(alterConfigsAtController), largeCost),
    entry(controllerMethods.alterClientQuotas, forwarded(alterClientQuotasAtController), largeCost),
    entry(controllerMethods.alterPartitionReassignments, forwarded(alterPartitionReassignmentsAtController), largeCost),
    entry(controllerMethods.alterUserScramCredentials, forwarded(alterScramCredentialsAtController), largeCost),
    entry(controllerMethods.electLeaders, forwarded(electLeadersAtController), largeCost),
    entry(controllerMethods.controlledShutdown, forwarded(controlledShutdownAtController), smallCost),
  ];
}

/** Inter-broker requests that do not depend on which broker is the controller. */
export function peerTable(
  publisher: MetadataPublisher,
  { joinTransaction, writeMarkers }: TransactionPeer,
  { peers, witnesses, replicas }: { peers: PeerChannels; witnesses: CleanupWitnesses; replicas: ReplicaManager },
  authorizer: Authorizer,
): readonly UnaryEntry[] {
  const check = checkWith(authorizer);
  const interBroker = <Request, Response>(handler: (request: Request) => Promise<Response>) =>
    check(fromBroker<Request, Response>(), handler);
  return [
    entry(
      peerMethods.awaitMetadata,
      interBroker((request) => awaitMetadata(publisher, request)),
      smallCost,
    ),
    entry(peerMethods.joinTransaction, interBroker(joinTransaction), smallCost),
    entry(peerMethods.writeTransactionMarkers, interBroker(writeMarkers), largeCost),
    entry(
      peerMethods.relay,
      interBroker((request) => peers.relay(request)),
      largeCost,
    ),
    entry(
      peerMethods.describeCleanup,
      interBroker(async () => witnesses.describe()),
      smallCost,
    ),
    entry(
      peerMethods.readRange,
      interBroker((request) => serveRange(replicas.partitionById(request.topicId, request.partition), request)),
      rangeBytesMax,
    ),
  ];
}
