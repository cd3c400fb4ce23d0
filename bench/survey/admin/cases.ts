import { Admin } from '@naru/client';
import { Rebalancer } from '../../../services/client/src/admin/rebalance/rebalancer.ts';
import { backupCases } from './backup.ts';
import type { Cases } from './case.ts';
import { clusterCases } from './cluster.ts';
import { groupCases } from './groups.ts';
import { queueCases } from './queues.ts';
import { replicaCases } from './replicas.ts';
import { securityCases } from './security.ts';
import { topicCases } from './topics.ts';
import { transactionCases } from './transactions.ts';

const methodsOf = ({ prototype }: { readonly prototype: object }): string[] =>
  Object.getOwnPropertyNames(prototype).filter((name) => name !== 'constructor');

export const adminMethods: readonly string[] = [
  ...methodsOf(Admin),
  ...methodsOf(Rebalancer).map((name) => `rebalancer.${name}`),
];

/** By method, in the order in which they run. The cases of the cluster end with the removal of a broker. */
export const cases: Cases = {
  ...topicCases,
  ...groupCases,
  ...queueCases,
  ...transactionCases,
  ...securityCases,
  ...replicaCases,
  ...backupCases,
  ...clusterCases,
};
