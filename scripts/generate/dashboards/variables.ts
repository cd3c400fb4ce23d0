import type { Variable } from './model.ts';

const brokerState = 'kafka_server_kafkaserver_brokerstate';

export const clusterVariable: Variable = {
  name: 'cluster',
  label: 'Cluster',
  values: `label_values(naru_condition, cluster)`,
};

export const brokerVariable: Variable = {
  name: 'broker',
  label: 'Broker',
  values: `label_values(${brokerState}{cluster=~"$cluster"}, instance)`,
};

export const topicVariable: Variable = {
  name: 'topic',
  label: 'Topic',
  values: 'label_values(kafka_topic_partitions{cluster=~"$cluster"}, topic)',
};

export const groupVariable: Variable = {
  name: 'group',
  label: 'Group',
  values: 'label_values(kafka_consumergroup_members{cluster=~"$cluster"}, consumergroup)',
};

/** Brokers count records and bytes for each topic. The series without a topic contains the total. */
export const allTopics = 'cluster=~"$cluster",topic=""';
