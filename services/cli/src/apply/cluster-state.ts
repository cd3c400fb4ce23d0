import {
  type Admin,
  type ConfigDescription,
  type ConfigEntry,
  KafkaError,
  orThrow,
  type ScramMechanismName,
} from '@naru/client';
import { errorCodes } from '@naru/kafka-protocol';
import { batchesOf } from '../batches.ts';

export interface TopicState {
  readonly name: string;
  /** For each partition, its number of replicas once a reassignment has completed. */
  readonly replicaCounts: readonly number[];
  readonly isMoving: boolean;
}

export interface UserState {
  readonly name: string;
  readonly mechanism: ScramMechanismName;
  readonly iterations: number;
}

/** Brokers handle the items of a request one after another, within one timeout. */
export const batchSize = 100;

/** Omits the internal topics of the brokers. */
export async function readTopics(admin: Admin): Promise<TopicState[]> {
  return (await admin.describeTopics().settled()).flatMap((topic) => {
    if ('error' in topic) throw topic.error;
    const replicaCounts = topic.partitions.map((one) => one.replicas.length - one.removingReplicas.length);
    const isMoving = topic.partitions.some((one) => one.addingReplicas.length + one.removingReplicas.length > 0);
    return topic.internal ? [] : { name: topic.name, replicaCounts, isMoving };
  });
}

export async function* withSettings<T extends { readonly name: string }>(
  admin: Admin,
  topics: readonly T[],
): AsyncGenerator<readonly [T, ConfigDescription]> {
  for (const batch of batchesOf(topics, batchSize)) {
    const described = await admin
      .describeConfigs(batch.map(({ name }) => ({ type: 'topic' as const, name })))
      .settled();
    for (const topic of batch) {
      const settings = described.find(({ resource }) => resource.name === topic.name);
      if (settings === undefined) throw new Error(`the broker did not describe the topic ${topic.name}`);
      yield [topic, settings];
    }
  }
}

/** The lists of throttled replicas belong to a running reassignment, so a file does not need them. */
export function isOwnSetting({ name, source }: ConfigEntry): boolean {
  return source === 'dynamic-topic' && !name.endsWith('.throttled.replicas');
}

export async function readUsers(admin: Admin): Promise<UserState[]> {
  const users = orThrow(await admin.describeUserScramCredentials());
  return users.flatMap(({ user, credentials }) => credentials.map((one) => ({ name: user, ...one })));
}

export function lacksAuthorizer(error: unknown): boolean {
  return error instanceof KafkaError && error.code === errorCodes.SECURITY_DISABLED;
}
