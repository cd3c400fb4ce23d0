import { isWritableDirectory } from '@naru/service-process';
import type { BrokerConfig } from '../config/broker-config.ts';

/** Without `node.dir`, the log and the pid file are in a data directory, whose failure must not prevent the start. */
export function withWritableNodeDirectory(config: BrokerConfig): BrokerConfig {
  if (config['node.dir'] !== undefined || config.dataDirectories.length === 1) return config;
  return { ...config, nodeDirectory: config.dataDirectories.find(isWritableDirectory) ?? config.nodeDirectory };
}
