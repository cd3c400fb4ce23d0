import { mock } from 'node:test';
import { Console } from '@naru/console';
import { RouteTable } from '@naru/http';
import type { RestoredCluster } from './restored-cluster.ts';

/** Returns today's HTTP routes as `SERVICE METHOD PATH`. Parameters have no names, because clients do not see them. */
export async function currentRoutes(cluster: Pick<RestoredCluster, 'connectUrl' | 'registryUrl'>): Promise<string[]> {
  const routes = [
    ...consoleRoutes().map((route) => `console ${route}`),
    ...(await restRoutes(cluster.connectUrl)).map((route) => `connect ${route}`),
    ...(await restRoutes(cluster.registryUrl)).map((route) => `schema-registry ${route}`),
  ];
  return [...new Set(routes.map((route) => route.replaceAll(/:\w+/g, ':')))].sort();
}

/** Only a secured console has all routes, so they are collected from an instance that serves no requests. */
export function consoleRoutes(): string[] {
  const unused: unknown = new Proxy(() => {}, { get: () => unused });
  const add = mock.method(RouteTable.prototype, 'add');
  try {
    new Console(unused as never, unused as never);
    return add.mock.calls.flatMap((call) => call.arguments[0].map(({ method, path }) => `${method} ${path}`));
  } finally {
    add.mock.restore();
  }
}

/** A route table lists its paths for an unknown path, and the methods of a path for an unknown method. */
async function restRoutes(url: string): Promise<string[]> {
  const errorOf = async (path: string): Promise<string> => {
    const response = await fetch(url + path, { method: 'PROPFIND' });
    return ((await response.json()) as { message: string }).message;
  };
  const routes: string[] = [];
  for (const path of (await errorOf('/unknown')).match(/\/[^,]*/g) ?? []) {
    for (const method of (await errorOf(path)).match(/\b[A-Z]{3,}\b/g) ?? []) routes.push(`${method} ${path}`);
  }
  return routes;
}
