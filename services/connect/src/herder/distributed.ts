import { type Admin, type Client, InconsistentGroupProtocolError } from '@naru/client';
import { ConfigError } from '@naru/config';
import type { WorkerConfig } from '../process/worker-config.ts';
import { ensureStorageTopic } from '../storage/storage-topic.ts';
import { TopicLog } from '../storage/topic-log.ts';
import type { Assignment, Member } from './assignor.ts';
import type { Backing, Group, HerderBasics, Round } from './parts.ts';

/** Differs from the names of Java's protocols, so that the coordinator keeps the two kinds of workers apart. */
const protocolName = 'naru-1';

/** Creates missing storage topics. Closing the client leaves the group. */
export async function distributedBacking(
  basics: HerderBasics,
  workerConfig: WorkerConfig,
  client: Client,
  admin: Admin,
): Promise<Backing> {
  const { settings, config, status, changes, runtime, logger, fail } = basics;
  const [configPartitions, statusPartitions] = await Promise.all([
    ensureStorageTopic(admin, 'config', workerConfig),
    ensureStorageTopic(admin, 'status', workerConfig),
    ensureStorageTopic(admin, 'offset', workerConfig),
  ]);
  const isTransactional = settings['exactly.once.source.support'] !== 'disabled';
  const transactionalId = isTransactional ? `connect-cluster-${workerConfig.groupId}` : undefined;
  const shared = { client, timers: runtime.timers, logger, onChange: changes.notify, fail };
  return {
    group: new WorkerGroup(basics, client),
    configLog: new TopicLog({ ...shared, partitions: configPartitions, state: config, transactionalId }),
    statusLog: new TopicLog({ ...shared, partitions: statusPartitions, state: status }),
  };
}

/** A group of the type `connect`, whose members and assignments are JSON. */
class WorkerGroup implements Group {
  isRebalancing = false;
  readonly #basics: HerderBasics;
  readonly #membership: ReturnType<Client['groupMember']>['membership'];
  #session = new AbortController();

  constructor(basics: HerderBasics, client: Client) {
    const { settings, changes } = basics;
    const keys = ['group.id', 'session.timeout.ms', 'heartbeat.interval.ms', 'rebalance.timeout.ms'] as const;
    this.#basics = basics;
    this.#membership = client.groupMember(Object.fromEntries(keys.map((key) => [key, settings[key]])), {
      protocolType: 'connect',
      onLost: () => {
        this.#session.abort();
        changes.notify();
      },
      onRejoin: () => {
        this.isRebalancing = true;
        changes.notify();
      },
    }).membership;
  }

  isLost(): boolean {
    this.#membership.checkSession();
    return this.#membership.isLost;
  }

  session(): AbortSignal {
    if (!this.isLost() && this.#session.signal.aborted) this.#session = new AbortController();
    return this.#session.signal;
  }

  async join(self: Member, assign: (members: readonly Member[]) => Promise<Assignment[]>): Promise<Round | undefined> {
    const { logger, settings } = this.#basics;
    this.isRebalancing = false;
    this.#membership.forgetLoss();
    const outcome = await this.#membership
      .join(() => ({
        protocols: [{ name: protocolName, metadata: encode(self) }],
        reason: 'the workers or their tasks have changed',
        assign: async (_, members) => {
          const assignments = await assign(members.map(({ metadata }) => decode<Member>(metadata)));
          return members.map(({ memberId }, i) => ({ memberId, assignment: encode(assignments[i]) }));
        },
      }))
      .catch((error) => {
        if (!(error instanceof InconsistentGroupProtocolError)) throw error;
        const fix = "stop them, or choose another 'group.id'";
        throw new ConfigError('group.id', `consumers or Java's workers use the group ${settings['group.id']}: ${fix}`);
      });
    if (outcome.kind === 'lost') return undefined;
    const assignment = decode<Assignment>(outcome.assignment);
    const { leaderUrl, workerIds, tasks } = assignment;
    const { generation } = this.#membership.identity;
    logger.info({ generation, leaderUrl, workers: workerIds.length, tasks: tasks.length }, 'joined the group');
    if (new Set(workerIds).size < workerIds.length) {
      logger.error(
        { workerIds },
        "several workers have the same address: set 'listeners' or 'rest.advertised.host.name'",
      );
    }
    return { ...assignment, isLeader: outcome.isLeader, generation };
  }
}

function encode(value: unknown): Uint8Array {
  return Buffer.from(JSON.stringify(value));
}

function decode<T>(bytes: Uint8Array): T {
  return JSON.parse(new TextDecoder().decode(bytes));
}
