import { ConfigError } from '@naru/client';
import { taskGroups } from '../application/plan.ts';
import type { AssignorSettings } from './assign-tasks.ts';
import { parseEndpoint } from './endpoint.ts';
import type { MembershipOptions } from './member.ts';

/** The maximum delay of a timer. */
const intervalMsMax = 2 ** 31 - 1;

/** Applies Kafka's defaults. */
export function settingsOf(options: MembershipOptions): AssignorSettings & { probingRebalanceIntervalMs: number } {
  return {
    numStandbyReplicas: options.numStandbyReplicas ?? 0,
    maxWarmupReplicas: options.maxWarmupReplicas ?? 2,
    acceptableRecoveryLag: options.acceptableRecoveryLag ?? 10_000,
    probingRebalanceIntervalMs: Math.min(options.probingRebalanceIntervalMs ?? 600_000, intervalMsMax),
  };
}

/** Throws `ConfigError`. */
export function checkSettings(options: MembershipOptions): void {
  const settings = settingsOf(options);
  const least = {
    numStandbyReplicas: 0,
    maxWarmupReplicas: 1,
    acceptableRecoveryLag: 0,
    probingRebalanceIntervalMs: 1,
  };
  for (const name of Object.keys(least) as (keyof typeof least)[]) {
    if (!Number.isSafeInteger(settings[name]) || settings[name] < least[name])
      throw new ConfigError(`'${name}' must be a whole number of at least ${least[name]}, not ${options[name]}`);
  }
  const { endpoint, groupProtocol = 'classic' } = options;
  if (endpoint !== undefined && parseEndpoint(endpoint) === undefined)
    throw new ConfigError(`'applicationServer' must be host:port, not '${endpoint}'`);
  if (groupProtocol === 'streams') checkStreamsGroup(options);
  else if (groupProtocol !== 'classic')
    throw new ConfigError(`'groupProtocol' must be 'classic' or 'streams', not '${groupProtocol}'`);
}

function checkStreamsGroup({ topology, applicationId, consumer, numStandbyReplicas }: MembershipOptions): void {
  const reject = (what: string, fix: string): never => {
    throw new ConfigError(`groupProtocol 'streams' does not support ${what}: ${fix}, or use 'classic'`);
  };
  if (taskGroups(topology, applicationId).some(({ patterns }) => patterns.length > 0))
    reject('patterns', 'name the topics');
  if (consumer.groupInstanceId || consumer['group.instance.id']) reject('static members', "remove 'instanceId'");
  if (numStandbyReplicas) reject("'numStandbyReplicas'", "set 'group.streams.num.standby.replicas' on the brokers");
}
