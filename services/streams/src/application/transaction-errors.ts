import {
  AuthorizationError,
  type Client,
  ConfigError,
  KafkaError,
  TransactionalIdAuthorizationError,
} from '@naru/client';
import { withoutTransactions } from './guarantee.ts';
import type { Settings } from './settings.ts';

const factorSetting = 'transaction.state.log.replication.factor';

/** Adds the fixes to the error of a producer that cannot begin to use transactions. */
export async function explainedStartError(error: unknown, client: Client, settings: Settings): Promise<unknown> {
  if (error instanceof TransactionalIdAuthorizationError) {
    const grant = `grant Write on the transactional ids with the prefix '${settings.applicationId}-'`;
    const message = `the application may not use transactions, which exactly_once_v2 needs: ${grant}, or ${withoutTransactions}`;
    return new TransactionalIdAuthorizationError(message, { cause: error });
  }
  if (!(error instanceof KafkaError) || !error.retriable) return error;
  const missing = await missingBrokers(client).catch(() => undefined);
  if (missing === undefined) return error;
  const fix = `lower ${factorSetting} and transaction.state.log.min.isr on the brokers`;
  return new ConfigError(`the cluster cannot run transactions, because ${missing}: ${fix}, or ${withoutTransactions}`);
}

/** A cluster that is too small for the topic of transactions reports only that their coordinator is not available. */
async function missingBrokers(client: Client): Promise<string | undefined> {
  const admin = client.admin();
  const [topic] = await admin.describeTopics(['__transaction_state']).settled();
  if (topic === undefined || 'partitions' in topic || topic.error instanceof AuthorizationError) return undefined;
  const { brokers } = await admin.describeCluster();
  const [described] = await admin.describeConfigs([{ type: 'broker', name: String(brokers[0]?.id) }]).settled();
  const factor = Number(described?.entries.find(({ name }) => name === factorSetting)?.value);
  return factor > brokers.length ? `it has ${brokers.length} of the ${factor} brokers that they need` : undefined;
}
