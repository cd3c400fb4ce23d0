import type { FaultAtlas } from '../swarm/fault-atlas.ts';
import { require } from '../swarm/violation.ts';
import type { World } from '../swarm/world.ts';
import { type CompactionChecker, compactedTopics } from './compaction.ts';
import { readWholeLog } from './stored-log.ts';
import { describe, sameBatch, type Truth } from './truth.ts';

/**
 * Checks L1, L2, L4, L5 and L7 on the files of all running brokers. With `onlyCommitted` the records below each
 * replica's high watermark must be the committed ones. Without it the cluster is idle and all replicas must be
 * identical to the last byte, except those of the `churn` topic. Logs that the run has damaged are skipped, because
 * damage is noticed only when the records are read.
 */
export function compareReplicas(
  world: World,
  truth: Truth,
  atlas: FaultAtlas,
  compaction: CompactionChecker,
  { onlyCommitted = false }: { readonly onlyCommitted?: boolean } = {},
): void {
  for (const [id, broker] of world.brokers) {
    for (const { partition: replica } of broker.replicas.hosted) {
      if (replica === undefined || replica.log.state.kind !== 'open') continue;
      if (id === atlas.victim && atlas.isDamaged(replica.log.directory)) continue;
      // A reassignment has removed this replica, but its broker has not learned of that yet. The replica may lag.
      if (!onlyCommitted && !world.control.replicasOf(replica.topic, replica.index).includes(id)) continue;
      const partition = truth.of(replica.topicId, replica.index, replica.topic);
      const { committed, name } = partition;
      // During a truncation the files change before the log's offsets do. Checked again at the next checkpoint.
      if (onlyCommitted && replica.log.recoveryPoint === undefined) continue;
      if (compactedTopics.has(replica.topic)) {
        compaction.checkLog(world.node(`b${id}`), replica, partition);
        continue;
      }
      const batches = readWholeLog(world.node(`b${id}`), replica);
      const end = onlyCommitted || replica.topic === 'churn' ? replica.highWatermark : replica.log.logEndOffset;
      let index = 0;
      for (const batch of batches) {
        if (batch.endOffset > end) break;
        while ((committed[index]?.baseOffset ?? Number.POSITIVE_INFINITY) < batch.baseOffset) index++;
        const expected = committed[index];
        require(expected !== undefined && sameBatch(expected, batch), onlyCommitted ? 'L5' : 'L7', () =>
          `b${id} ${name}: ${describe(batch)} where ${expected && describe(expected)} is committed`);
      }
      if (onlyCommitted || replica.topic === 'churn') continue;
      // B1 checks the records below the local log.
      const emptyEnd = world.parameters.backup === undefined ? 0 : replica.log.logStartOffset;
      const last = committed.at(-1);
      require(last === undefined ||
        (batches.at(-1)?.endOffset ?? emptyEnd) === last.endOffset ||
        replica.topic === 'churn', 'L7', () =>
        `b${id} ${name}: ends at ${batches.at(-1)?.endOffset}, committed is ${last?.endOffset}`);
    }
  }
}
