import type { Variable } from './model.ts';

const brokerState = 'kafka_server_kafkaserver_brokerstate';

/**
 * On Kubernetes, the namespace tells clusters apart. The PodMonitor does not copy it to `cluster`, because that would
 * hide an external label of this name, by which users route their alerts.
 */
export const clusterVariables: readonly Variable[] = [
  { name: 'cluster', label: 'Cluster', values: 'label_values(naru_condition, cluster)' },
  { name: 'namespace', label: 'Namespace', values: 'label_values(naru_condition{cluster=~"$cluster"}, namespace)' },
];

export const inCluster = 'cluster=~"$cluster",namespace=~"$namespace"';

export const brokerVariable: Variable = {
  name: 'broker',
  label: 'Broker',
  values: `label_values(${brokerState}{${inCluster}}, instance)`,
};

export const topicVariable: Variable = {
  name: 'topic',
  label: 'Topic',
  values: `label_values(kafka_topic_partitions{${inCluster}}, topic)`,
};

export const groupVariable: Variable = {
  name: 'group',
  label: 'Group',
  values: `label_values(kafka_consumergroup_members{${inCluster}}, consumergroup)`,
};

/** Brokers count records and bytes for each topic. The series without a topic contains the total. */
export const allTopics = `${inCluster},topic=""`;
