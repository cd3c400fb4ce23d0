import type { Expression } from './expressions.ts';

/**
 * The queries of a public Grafana dashboard (github.com/onlybooks/kafka2), with one entry for each of its 45
 * expressions. An entry has the metric's default name in jmx_exporter, its grouping, and the values of the label
 * `name`. The value of the label `request` follows a slash.
 */
const reads: readonly (readonly [metric: string, grouping: string, names: readonly string[]])[] = [
  ['kafka_server_KafkaServer_Value', '', ['BrokerState']],
  ['kafka_controller_KafkaController_Value', '', ['GlobalTopicCount', 'GlobalPartitionCount', 'ActiveControllerCount']],
  ['kafka_server_ReplicaManager_Value', '', ['UnderMinIsrPartitionCount', 'UnderReplicatedPartitions']],
  ['kafka_server_ReplicaManager_Value', 'instance', ['LeaderCount', 'PartitionCount']],
  ['kafka_server_ReplicaManager_OneMinuteRate', 'instance', ['IsrShrinksPerSec']],
  ['kafka_server_BrokerTopicMetrics_OneMinuteRate', '', ['MessagesInPerSec', 'BytesInPerSec', 'BytesOutPerSec']],
  ['kafka_server_BrokerTopicMetrics_OneMinuteRate', 'topic', ['MessagesInPerSec', 'BytesInPerSec', 'BytesOutPerSec']],
  [
    'kafka_server_BrokerTopicMetrics_OneMinuteRate',
    'instance',
    ['MessagesInPerSec', 'BytesInPerSec', 'BytesOutPerSec'],
  ],
  ['kafka_network_RequestMetrics_Mean', '', requests(['TotalTimeMs'], ['Produce', 'FetchConsumer', 'FetchFollower'])],
  [
    'kafka_network_RequestMetrics_OneMinuteRate',
    'instance',
    requests(['RequestsPerSec'], ['Produce', 'Fetch', 'FetchFollower']),
  ],
  [
    'kafka_network_RequestMetrics_95thPercentile',
    'instance',
    requests(
      ['RequestQueueTimeMs', 'LocalTimeMs', 'RemoteTimeMs', 'ResponseQueueTimeMs', 'ResponseSendTimeMs'],
      ['Produce', 'FetchConsumer', 'FetchFollower'],
    ),
  ],
  ['kafka_network_RequestChannel_Value', 'instance', ['RequestQueueSize', 'ResponseQueueSize']],
  ['kafka_server_KafkaRequestHandlerPool_OneMinuteRate', 'instance', ['RequestHandlerAvgIdlePercent']],
  ['kafka_network_SocketServer_Value', 'instance', ['NetworkProcessorAvgIdlePercent']],
  ['java_lang_Threading_ThreadCount', 'instance', ['']],
  ['java_lang_Memory_HeapMemoryUsage_used', 'instance', ['']],
];

function requests(names: readonly string[], apis: readonly string[]): string[] {
  return names.flatMap((name) => apis.map((api) => `${name}/${api}`));
}

/** Labels that the dashboard excludes, because series with these labels would be counted twice. */
const absent = 'partition="",processor=""';

export const jmxExpressions: readonly Expression[] = reads.flatMap(([metric, grouping, names]) =>
  names.map((entry) => {
    const [name = '', request = ''] = entry.split('/');
    const topic = grouping === 'topic' ? ',topic!=""' : '';
    const series = `${metric}{job="jmx",name="${name}",request="${request}",${absent}${topic}}`;
    return {
      place: `the dashboard for Kafka's JMX names, ${name || metric} ${request}`,
      text: `sum by (${grouping}) (${series})`,
    };
  }),
);
