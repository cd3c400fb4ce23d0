import type { Broker } from '@naru/broker';
import { type BatchView, batchesOf, decodeRecords, readMarker } from '@naru/record';
import type { Simulation } from '@naru/runtime/simulated';
import { CommittedState } from '../../../services/broker/src/groups/coordinator/committed-state.ts';
import type { GroupShard } from '../../../services/broker/src/groups/coordinator/group-shard.ts';
import { decodeRecord } from '../../../services/broker/src/groups/records/group-record.ts';
import { require } from '../swarm/violation.ts';

const readBytes = 1024 * 1024;

/**
 * G8: a coordinator's state equals a replay of its log up to the high watermark. Returns the number of groups compared.
 */
export async function checkGroupsAreTheirLogs(sim: Simulation, brokers: readonly Broker[]): Promise<number> {
  let compared = 0;
  for (const { groups } of brokers) {
    for (const shard of groups.shards) {
      // The state is applied at the end of the turn in which the high watermark moved, so compare again until both are
      // stable.
      for (let attempt = 0; ; attempt++) {
        const { highWatermark } = shard.partition;
        const replayed = await replay(shard, highWatermark);
        if (!shard.isActive) break;
        if (shard.partition.highWatermark !== highWatermark) continue;
        const [live, log] = [asText(shard.committed), asText(replayed)];
        if (live !== log && attempt < 10) {
          // Reading a log from memory takes no time, so without this pause the turn would never end.
          await new Promise<void>((resolve) => sim.at(1, resolve));
          continue;
        }
        require(live === log, 'G8', () =>
          `partition ${shard.partition.index}: ${live} differs from the replayed log: ${log}`);
        compared += replayed.groupIds.length;
        break;
      }
    }
  }
  return compared;
}

async function replay({ partition }: GroupShard, endOffset: number): Promise<CommittedState> {
  const state = new CommittedState();
  let offset = partition.logStartOffset;
  while (offset < endOffset) {
    const result = await partition.read(offset, readBytes);
    if (result.kind !== 'batches' || result.nextOffset <= offset) return state;
    for (const batch of result.records.flatMap((records) => [...batchesOf(records)])) apply(batch, state);
    offset = result.nextOffset;
  }
  return state;
}

function apply({ header, bytes }: BatchView, state: CommittedState): void {
  const marker = readMarker(bytes);
  if (marker !== undefined) state.applyMarker(marker);
  if (header.isControl) return;
  const producerId = header.isTransactional ? header.producerId : undefined;
  for (const { offset, key, value } of decodeRecords(bytes)) {
    const record = key === null ? undefined : decodeRecord(key, value);
    if (record !== undefined) state.apply(record, { offset, producerId });
  }
}

function asText(state: CommittedState): string {
  const ids = [...new Set([...state.groupIds, ...state.groupsWithOffsets, ...state.shareGroups.keys()])].sort();
  const bytesAsHex = (_: string, value: unknown): unknown =>
    value instanceof Uint8Array ? Buffer.from(value).toString('hex') : value;
  return JSON.stringify(
    ids.map((id) => {
      const offsets = [...state.allOffsetsOf(id)].sort((a, b) =>
        a.topic === b.topic ? a.partition - b.partition : a.topic < b.topic ? -1 : 1,
      );
      // After compaction the members are in another order.
      const consumer = (state.serverAssignedGroups.get(id) ?? state.streamsGroups.get(id) ?? state.shareGroups.get(id))
        ?.records(id)
        .map((record) => JSON.stringify(record, bytesAsHex));
      return { id, metadata: state.classicGroups.get(id), consumer: consumer?.sort(), offsets };
    }),
    bytesAsHex,
  );
}
