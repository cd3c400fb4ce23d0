import type { CoordinatorSession } from '@naru/coordinator-client';
import type { Endpoint } from './endpoint.ts';
import { decodeBroker } from './znode-codecs.ts';
import { paths } from './znode-paths.ts';

/** Returns the advertised endpoints of each running broker, in the order of the broker ids. */
export async function registeredEndpoints(session: CoordinatorSession): Promise<(readonly Endpoint[])[]> {
  const ids = ((await session.getChildren(paths.brokerIds)) ?? []).map(Number).filter(Number.isInteger);
  const znodes = await Promise.all(ids.sort((a, b) => a - b).map((id) => session.getData(paths.broker(id))));
  return znodes.flatMap((znode) => (znode === undefined ? [] : [decodeBroker(znode.path, znode.data).endpoints]));
}
