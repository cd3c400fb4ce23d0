import { ConfigError } from '@naru/config';

interface Ids {
  readonly 'broker.id': number | undefined;
  readonly 'node.id': number | undefined;
}

/** `node.id` is an alias of `broker.id`. */
export function brokerIdOf({ 'broker.id': brokerId, 'node.id': nodeId }: Ids): number {
  if (brokerId !== undefined && nodeId !== undefined && brokerId !== nodeId) {
    throw new ConfigError(
      'node.id',
      `node.id ${nodeId} and broker.id ${brokerId} are names of the same setting and must be equal`,
    );
  }
  const id = brokerId ?? nodeId;
  if (id === undefined) throw new ConfigError('broker.id', "configuration 'broker.id' is missing");
  return id;
}
