import type { FunctionComponent } from 'preact';
import type { Section } from '../../api/sections.ts';
import type { Operation } from '../../api-types.ts';
import { Connectors, Flow, Schemas, Streams } from '../data/index.ts';
import { useMay } from '../use-api.ts';
import { Acls } from '../views/acls.tsx';
import { Brokers } from '../views/brokers.tsx';
import { Cluster } from '../views/cluster.tsx';
import { Groups } from '../views/groups.tsx';
import { Quotas } from '../views/quotas.tsx';
import { Rebalance } from '../views/rebalance.tsx';
import { ScheduledTopics } from '../views/scheduled.tsx';
import { FullTimeline } from '../views/timeline.tsx';
import { Topics } from '../views/topics.tsx';
import { Transactions } from '../views/transactions.tsx';
import { Users } from '../views/users.tsx';

export interface Destination {
  readonly title: string;
  /** The heading in the navigation. */
  readonly area: string;
  readonly View: FunctionComponent;
  /** The operation on the cluster without which the view has nothing to show. */
  readonly needs?: Operation;
  readonly shortcut?: string;
}

/** The views by the first segment of their path, in the order of the navigation. */
export const destinations: Readonly<Record<Section | '', Destination>> = {
  '': { area: 'Operations', title: 'Cluster', View: Cluster, needs: 'describe', shortcut: '1' },
  brokers: { area: 'Operations', title: 'Brokers', View: Brokers, needs: 'describe' },
  rebalance: { area: 'Operations', title: 'Rebalance', View: Rebalance, needs: 'describe' },
  timeline: { area: 'Operations', title: 'Timeline', View: FullTimeline, needs: 'describe', shortcut: '4' },
  topics: { area: 'Data', title: 'Topics', View: Topics, shortcut: '2' },
  groups: { area: 'Data', title: 'Groups', View: Groups, shortcut: '3' },
  scheduled: { area: 'Data', title: 'Scheduled', View: ScheduledTopics },
  transactions: { area: 'Data', title: 'Transactions', View: Transactions },
  schemas: { area: 'Data', title: 'Schemas', View: Schemas },
  flow: { area: 'Applications', title: 'Flow', View: Flow },
  streams: { area: 'Applications', title: 'Streams', View: Streams },
  connectors: { area: 'Applications', title: 'Connectors', View: Connectors, needs: 'describe-configs' },
  acls: { area: 'Security', title: 'ACLs', View: Acls, needs: 'describe' },
  users: { area: 'Security', title: 'Users', View: Users, needs: 'describe' },
  quotas: { area: 'Security', title: 'Quotas', View: Quotas, needs: 'describe-configs' },
};

/** Returns the views that the user may open. */
export function useDestinations(): (Destination & { readonly section: Section | ''; readonly href: string })[] {
  const may = useMay();
  return Object.entries(destinations)
    .filter(([, { needs }]) => needs === undefined || may(needs))
    .map(([section, each]) => ({
      ...each,
      section: section as Section | '',
      href: `/console${section && `/${section}`}`,
    }));
}
