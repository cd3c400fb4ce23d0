import type { Cluster } from '../../cluster/cluster.ts';
import { CoordinatorLink } from '../../cluster/coordinator-link.ts';
import type { ConsumerConfig } from '../../config.ts';
import { IllegalStateError } from '../../errors.ts';
import { ClassicMembership } from './classic-membership.ts';

/** @internal Repeats fields of `ClassicMembershipParts`, whose other types must stay out of the published API. */
export interface CustomMemberOptions {
  readonly protocolType: string;
  readonly onRejoin: (reason: string) => void;
  readonly onLost: () => void;
}

/** @internal A member of a classic group that shares something other than partitions, such as Connect's tasks. */
export class CustomMember {
  /** @internal */
  readonly membership: ClassicMembership;
  readonly #cluster: Cluster;
  readonly #link: CoordinatorLink;

  /** @internal */
  constructor(cluster: Cluster, config: ConsumerConfig, options: CustomMemberOptions) {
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
