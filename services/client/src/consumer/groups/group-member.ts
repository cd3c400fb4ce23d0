import type { Cluster } from '../../cluster/cluster.ts';
import { CoordinatorLink } from '../../cluster/coordinator-link.ts';
import type { ConsumerConfig } from '../../config.ts';
import { IllegalStateError } from '../../errors.ts';
import { ClassicMembership, type ClassicMembershipParts } from './classic-membership.ts';

/** @internal */
export type GroupMemberOptions = Pick<ClassicMembershipParts, 'protocolType' | 'onRejoin' | 'onLost'>;

/** @internal A member of a classic group that shares something other than partitions, such as Connect's tasks. */
export class GroupMember {
  readonly membership: ClassicMembership;
  readonly #cluster: Cluster;
  readonly #link: CoordinatorLink;

  constructor(cluster: Cluster, config: ConsumerConfig, options: GroupMemberOptions) {
    this.#cluster = cluster;
    this.#link = new CoordinatorLink(cluster, { kind: 'group', id: config['group.id'] }, config['session.timeout.ms']);
    this.membership = new ClassicMembership(cluster, config, { ...options, link: this.#link, sincePollMs: () => 0 });
  }

  /** Leaves the group. */
  async close({ timeoutMs }: { readonly timeoutMs?: number | undefined } = {}): Promise<void> {
    this.membership.close(new IllegalStateError('the member is closed'));
    await this.membership.leave('the member is shutting down', timeoutMs);
    await Promise.all([this.#link.close(), this.#cluster.close()]);
  }
}
