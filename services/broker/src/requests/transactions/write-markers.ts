import { apis, errorCodes, type KafkaErrorName, kafkaError } from '@naru/kafka-protocol';
import { transactionMethods, type transactions } from '@naru/rpc';
import type { MetadataPublisher } from '../../metadata/metadata-publisher.ts';
import { transactionsTopic } from '../../transactions/coordinator/transactions-topic.ts';
import { type MarkerWriter, unnumbered } from '../../transactions/partitions/marker-writer.ts';
import { theCluster } from '../authorization/access.ts';
import { errorFields, wholeRequest } from '../authorization/acl-rule.ts';
import { need } from '../authorization/required-acls.ts';
import { defineApi } from '../define-api.ts';
import { wireError } from '../groups/group-dependencies.ts';
import { admitMarkers } from '../limits/growth.ts';
import { largeCost } from '../limits/request-costs.ts';

export interface WriteMarkersDependencies {
  readonly markers: MarkerWriter;
  readonly publisher: MetadataPublisher;
}

type Refused = readonly [error: KafkaErrorName, message: string];

const epochMax = 32_767;

/** Since this transaction version, a marker has a higher epoch than the records (KIP-1228). */
const raisingVersion = 2;

export const writeMarkersApi = defineApi(transactionMethods.writeMarkers, {
  cost: largeCost,
  rule: wholeRequest(
    [{ oneOf: [...need('alter', 'cluster').oneOf, ...need('cluster-action', 'cluster').oneOf] }],
    () => theCluster,
    (refusal, { markers }) => ({ results: markers.map(() => errorFields(refusal)) }),
  ),
  admit: admitMarkers,
  handle: ({ groups, transactions }, request) =>
    writeMarkers({ markers: transactions.markers, publisher: groups.coordinator.publisher }, request),
  audit: ({ markers }, { results }) =>
    markers.map(({ topic, partition, producer, committed }, i) => {
      return { topic, partition, producer, committed, errorCode: results[i]?.errorCode };
    }),
}).withKafka(apis.writeTxnMarkers, [1, 2], async (request, { call }) => {
  const markers = request.markers.flatMap(({ topics, transactionResult: committed, ...marker }) => {
    const producer = { id: marker.producerId, epoch: marker.producerEpoch };
    const raisesEpoch = marker.transactionVersion >= raisingVersion;
    const shared = { producer, committed, coordinatorEpoch: marker.coordinatorEpoch, raisesEpoch };
    return topics.flatMap(({ name, partitionIndexes }) =>
      partitionIndexes.map((partition) => ({ topic: name, partition, ...shared })),
    );
  });
  const { results } = await call({ markers });
  let next = 0;
  const errorCode = (): number => results[next++]?.errorCode ?? errorCodes.UNKNOWN_SERVER_ERROR;
  return {
    markers: request.markers.map(({ producerId, topics }) => ({
      producerId,
      topics: topics.map(({ name, partitionIndexes }) => ({
        name,
        partitions: partitionIndexes.map((partitionIndex) => ({ partitionIndex, errorCode: errorCode() })),
      })),
    })),
  };
});

/**
 * WriteTxnMarkers, with which operators end transactions that no coordinator knows. The coordinators of this cluster
 * send their markers with an inter-broker request instead.
 *
 * - INVALID_PRODUCER_EPOCH: the producer has a newer epoch in this partition, so a different transaction or no
 *   transaction is open.
 * - TRANSACTION_COORDINATOR_FENCED: a later coordinator has already written a marker for the producer.
 */
async function writeMarkers(
  deps: WriteMarkersDependencies,
  { markers }: transactions.WriteMarkersRequest,
): Promise<transactions.WriteMarkersResponse> {
  const { topics } = deps.publisher.image;
  const epochs = (topics.get(transactionsTopic)?.partitions ?? []).map((one) => one?.state?.leaderEpoch ?? 0);
  const lastEpoch = Math.max(0, ...epochs);
  const refusals = markers.map((marker) => refusalOf(marker, lastEpoch));
  const sent = markers.filter((_, i) => refusals[i] === undefined);
  const { errorCodes: codes } = await deps.markers.write({
    markers: sent.map(({ topic, partition, producer, coordinatorEpoch, committed, raisesEpoch }) => {
      const known = topics.get(topic);
      return {
        topic,
        topicId: known?.id ?? '',
        partition,
        leaderEpoch: known?.partitions[partition]?.state?.leaderEpoch ?? -1,
        producerId: producer?.id ?? -1,
        producerEpoch: producer?.epoch ?? -1,
        committed,
        coordinatorEpoch,
        number: unnumbered,
        raisesEpoch,
      };
    }),
  });
  let next = 0;
  return {
    results: refusals.map((refusal) => {
      if (refusal !== undefined) return wireError(...refusal);
      return wireError(kafkaError(codes[next++] ?? errorCodes.UNKNOWN_SERVER_ERROR).name);
    }),
  };
}

function refusalOf(
  { producer, coordinatorEpoch }: transactions.PartitionMarker,
  lastEpoch: number,
): Refused | undefined {
  if (producer === undefined || producer.id < 0) return ['INVALID_REQUEST', 'The producer id is missing.'];
  if (producer.epoch < 0 || producer.epoch > epochMax) {
    return ['INVALID_REQUEST', `${producer.epoch} is not a valid producer epoch.`];
  }
  // With a higher epoch, the partition would reject all later markers from the real coordinators.
  if (coordinatorEpoch > lastEpoch) {
    return ['INVALID_REQUEST', `No coordinator has the epoch ${coordinatorEpoch}: the highest is ${lastEpoch}.`];
  }
  return undefined;
}
