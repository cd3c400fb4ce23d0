import { setTimeout as pause } from 'node:timers/promises';
import { Client } from '@naru/client';
import type { OwnSuite } from '../suite.ts';
import { administrationScenarios } from './administration.ts';
import { startApacheBroker } from './apache-broker.ts';
import { acknowledgedInListener, consumerDefaultScenarios } from './consumer-defaults.ts';
import { scenarios, scenariosSinceKafka4, usesTransactionVersion } from './scenarios.ts';
import { securityScenarios } from './security.ts';
import { sinkGap } from './sink-gap.ts';
import { lostStreamsAssignment } from './streams-heartbeat.ts';
import { throttlingScenarios } from './throttling.ts';
import { wordCount } from './word-count.ts';
import { withoutShareGroups, workerScenarios } from './worker.ts';
import { unsafeDefaultScenarios, workerDefaultScenarios } from './worker-defaults.ts';

/** Tests the SDK and Streams against a release of Apache Kafka. Both must detect the type of broker automatically. */
export function sdkOnKafka(version: string, only = /./): OwnSuite {
  return {
    name: `sdk-on-kafka-${version}`,
    runAlone: async (list) => {
      await using broker = await startApacheBroker(version);
      const isRecent = !version.startsWith('3.');
      const all = {
        ...scenarios,
        ...consumerDefaultScenarios,
        "a listener's acknowledgements are committed": acknowledgedInListener('classic'),
        ...(isRecent && { 'the same with server-side assignment': acknowledgedInListener('consumer') }),
        "the broker's newest protocol of transactions": usesTransactionVersion(isRecent ? 2 : 1),
        ...(isRecent && scenariosSinceKafka4),
        ...(isRecent && { 'a lost assignment of a streams group': lostStreamsAssignment(broker.bootstrapServers) }),
        ...(isRecent
          ? { ...workerScenarios, ...workerDefaultScenarios, ...unsafeDefaultScenarios }
          : { 'a worker fails without share groups': withoutShareGroups }),
        'a sink reports the records that were deleted before it read them': sinkGap,
        ...administrationScenarios,
        ...throttlingScenarios,
        ...securityScenarios(broker),
        'Streams counts exactly once through a restart and a killed broker': wordCount(broker, 'classic'),
        ...(isRecent && { 'Streams does the same in a streams group': wordCount(broker, 'streams') }),
      };
      for (const [i, [title, scenario]] of Object.entries(all).entries()) {
        if (!only.test(title)) continue;
        const client = new Client({ bootstrapServers: broker.bootstrapServers, logger: false });
        const failure = await scenario({ client, pause }, `case${i}`).catch((error: Error) => String(error.stack));
        list.verdict(title, failure === undefined, failure ?? '');
        await client.close({ timeoutMs: 1_000 });
      }
      return version;
    },
  };
}
