import { type access, permissionMethods } from '@naru/rpc';
import type { Target } from '../cluster/broker-calls.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { type KafkaError, TimeoutError } from '../errors.ts';
import { errorFromCode } from '../errors-from-wire.ts';
import type { AclOperation, PermissionQuery, UserPermissions } from './acl-results.ts';
import type { TimeLimit } from './call-runner.ts';

const attemptMs = 1_500;

/** A user's request waits for this call, so it tries the next broker long before a failed one leaves the metadata. */
export class PermissionAdmin {
  readonly #cluster: Cluster;
  /** The index of the broker that has responded last. */
  #preferred = 0;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  async describe(query: PermissionQuery, limit: TimeLimit): Promise<UserPermissions | undefined> {
    if (typeof query?.credentials !== 'object' || typeof query.host !== 'string' || !Array.isArray(query.topics)) {
      throw new TypeError('describePermissions takes { credentials: { user, password }, host, topics }');
    }
    const { credentials, host, topics } = query;
    const response = await this.#send(
      { user: '', password: '', token: '', ...credentials, host, topics: [...topics] },
      limit,
    );
    const { errorCode, errorMessage, principal } = response;
    if (errorCode !== 0) throw errorFromCode(errorCode, errorMessage);
    if (principal === '') return undefined;
    return {
      principal,
      cluster: response.clusterOperations as AclOperation[],
      topics: new Map(topics.map((topic, i) => [topic, (response.topics[i]?.operations ?? []) as AclOperation[]])),
    };
  }

  async #send(
    request: access.DescribePermissionsRequest,
    limit: TimeLimit,
  ): Promise<access.DescribePermissionsResponse> {
    const cluster = this.#cluster;
    let count = 1;
    for (let index = this.#preferred, attempt = 1; ; index++, attempt++) {
      const timeoutMs = Math.min(attemptMs, limit.timeoutMs());
      const target: Target = ({ brokers }) => {
        count = brokers.size;
        return [...brokers.values()].sort((a, b) => a.id - b.id)[index % count];
      };
      try {
        // The deadline of a call does not limit the wait for its connection.
        const response = await new Promise<access.DescribePermissionsResponse>((resolve, reject) => {
          const timer = cluster.runtime.timers.after(timeoutMs, () =>
            reject(new TimeoutError('no broker has responded to DescribePermissions in time')),
          );
          cluster.calls
            .send(target, permissionMethods.describePermissions, request, { deadlineMs: cluster.nowMs() + timeoutMs })
            .then(resolve, reject)
            .finally(() => timer.cancel());
        });
        this.#preferred = index;
        return response;
      } catch (error) {
        // An error counts only when each broker has been asked.
        if (limit.timeoutMs() < attemptMs / 3 || (attempt >= count && !(error as KafkaError).retriable)) throw error;
      }
    }
  }
}
