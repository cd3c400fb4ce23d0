import assert from 'node:assert/strict';
import { mock } from 'node:test';
import { groupMethods, type groups } from '@naru/rpc';
import { createClientRuntime } from '@naru/runtime/node';
import { retried } from '../../../services/client/src/admin/retried.ts';
import { Cluster } from '../../../services/client/src/cluster/cluster.ts';
import { CoordinatorLink } from '../../../services/client/src/cluster/coordinator-link.ts';
import { parseCommonConfig } from '../../../services/client/src/config.ts';
import { KafkaConnection } from '../../../services/client/src/kafka/connection.ts';
import { loggerOf } from '../../../services/client/src/logger.ts';
import { createTopic, eventually, type Scenario } from './stage.ts';

const timeoutMs = 60_000;

/**
 * Kafka sends a new task assignment in only one response. A member must obtain the assignment even if that response is
 * lost.
 */
export function lostStreamsAssignment(bootstrapServers: string): Scenario {
  return async (stage, name) => {
    const cluster = new Cluster(createClientRuntime(), parseCommonConfig({ bootstrapServers }), loggerOf(false, false));
    const link = new CoordinatorLink(cluster, { kind: 'group', id: name });
    let memberEpoch = 0;
    const beat = async (): Promise<groups.StreamsGroupHeartbeatResponse> => {
      const response = await retried(cluster, cluster.nowMs() + timeoutMs, () =>
        link.call(groupMethods.streamsGroupHeartbeat, heartbeatOf(name, memberEpoch), { timeoutMs }),
      );
      if (response.errorCode !== 0) throw new Error(`code ${response.errorCode}: ${response.errorMessage}`);
      memberEpoch = response.memberEpoch;
      return response;
    };
    try {
      const lost = loseFirstTasks();
      await beat();
      await createTopic(stage, name, 1);
      const tasks = [{ subtopologyId: '0', partitions: [0] }];
      await eventually(stage, async () => assert.deepEqual((await beat()).assignment?.activeTasks, tasks));
      assert.equal(lost.count, 1);
    } finally {
      mock.restoreAll();
      await Promise.all([link.close(), cluster.close()]);
    }
  };
}

function loseFirstTasks(): { count: number } {
  const lost = { count: 0 };
  const { call } = KafkaConnection.prototype;
  mock.method(
    KafkaConnection.prototype,
    'call',
    async function (this: KafkaConnection, ...sent: Parameters<typeof call>) {
      const response: { readonly activeTasks?: readonly unknown[] | null } = await call.apply(this, sent);
      if (lost.count > 0 || !response.activeTasks?.length) return response;
      lost.count++;
      this.close();
      throw await this.ended;
    },
  );
  return lost;
}

function heartbeatOf(name: string, memberEpoch: number): groups.StreamsGroupHeartbeatRequest {
  const subtopology = {
    subtopologyId: '0',
    sourceTopics: [name],
    sourceTopicRegex: [],
    stateChangelogTopics: [],
    repartitionSinkTopics: [],
    repartitionSourceTopics: [],
    copartitionGroups: [],
  };
  return {
    ...groupMethods.streamsGroupHeartbeat.request.decode(new Uint8Array()),
    groupId: name,
    memberId: 'member',
    memberEpoch,
    processId: 'process',
    rebalanceTimeoutMs: timeoutMs,
    topology: memberEpoch === 0 ? { epoch: 0, subtopologies: [subtopology] } : undefined,
  };
}
