/** The path segments below `/console/` at which the server serves the page and the page has a view. */
export const sections = [
  'brokers',
  'rebalance',
  'timeline',
  'topics',
  'groups',
  'scheduled',
  'transactions',
  'schemas',
  'flow',
  'streams',
  'connectors',
  'acls',
  'users',
  'quotas',
] as const;
export type Section = (typeof sections)[number];
