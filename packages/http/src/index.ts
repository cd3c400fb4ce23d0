export type { ChangePolicy } from './change-guard.ts';
export * from './health-routes.ts';
export * from './http-error.ts';
export * from './http-server.ts';
export * from './json.ts';
export * from './node-endpoints.ts';
export { isLoopback } from './own-name.ts';
export * from './route-table.ts';
