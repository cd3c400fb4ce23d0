import { errorCodes, type KafkaErrorName, kafkaError } from '@naru/kafka-protocol';
import type { transactions } from '@naru/rpc';
import type { MetadataPublisher } from '../../metadata/metadata-publisher.ts';
import { transactionsTopic } from '../../transactions/coordinator/transactions-topic.ts';
import { type MarkerWriter, unnumbered } from '../../transactions/partitions/marker-writer.ts';
import { theCluster } from '../authorization/access.ts';
import { errorFields, type Rule, wholeRequest } from '../authorization/acl-rule.ts';
import { need } from '../authorization/required-acls.ts';
import { wireError } from '../groups/group-dependencies.ts';

export interface WriteMarkersDependencies {
  readonly markers: MarkerWriter;
  readonly publisher: MetadataPublisher;
}

type Refused = readonly [error: KafkaErrorName, message: string];

const epochMax = 32_767;

export const writeMarkersRule: Rule<transactions.WriteMarkersRequest, transactions.WriteMarkersResponse> = wholeRequest(
  [{ oneOf: [...need('alter', 'cluster').oneOf, ...need('cluster-action', 'cluster').oneOf] }],
  () => theCluster,
  (refusal, { markers }) => ({ results: markers.map(() => errorFields(refusal)) }),
);

/**
 * WriteTxnMarkers, with which operators end transactions that no coordinator knows. The coordinators of this cluster
 * send their markers with an inter-broker request instead.
 *
 * - INVALID_PRODUCER_EPOCH: the producer has a newer epoch in this partition, so a different transaction or no
 *   transaction is open.
 * - TRANSACTION_COORDINATOR_FENCED: a later coordinator has already written a marker for the producer.
 */
export async function writeMarkers(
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
