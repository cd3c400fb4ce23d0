/** The types of the console's API, shared by the server and the page. Paths are relative to `/console/api/`. */

export * from './api/changes.ts';
export * from './api/cluster.ts';
export * from './api/groups.ts';
export * from './api/history.ts';
export * from './api/records.ts';
export * from './api/scheduled.ts';
export * from './api/security.ts';
export * from './api/session.ts';
export * from './api/topics.ts';
export * from './api/transactions.ts';
