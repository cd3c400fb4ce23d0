import type { Connector } from '../../api/connector.ts';
import type { BuiltIn } from '../../api/plugin.ts';

export const redisConnectors: readonly BuiltIn<Connector>[] = [];
