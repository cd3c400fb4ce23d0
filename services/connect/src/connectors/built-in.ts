import type { Connector } from '../api/connector.ts';
import type { BuiltIn } from '../api/plugin.ts';
import { bulkConnectors } from './bulk/built-in.ts';
import { fileConnectors } from './file/built-in.ts';
import { httpConnectors } from './http/built-in.ts';
import { mirrorConnectors } from './mirror/built-in.ts';
import { postgresConnectors } from './postgres/built-in.ts';
import { redisConnectors } from './redis/built-in.ts';
import { searchConnectors } from './search/built-in.ts';
import { sqlConnectors } from './sql/built-in.ts';

export const builtInConnectors: readonly BuiltIn<Connector>[] = [
  ...fileConnectors,
  ...httpConnectors,
  ...postgresConnectors,
  ...sqlConnectors,
  ...searchConnectors,
  ...redisConnectors,
  ...bulkConnectors,
  ...mirrorConnectors,
];
