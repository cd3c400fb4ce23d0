import { refuseOpenPorts } from '@naru/config';
import { coordinatorStatus } from '@naru/coordinator-client';
import { RpcError } from '@naru/rpc';
import type { Runtime } from '@naru/runtime';
import type { BrokerConfig } from '../config/broker-config.ts';
import { authenticatesClients, plaintextCoordinator } from '../config/broker-ports.ts';

const timeoutMs = 2_000;

/**
 * Returns a check of the coordinators that the broker reaches on the loopback interface without TLS, because only they
 * know what else they bind. It throws a `ConfigError`, and does nothing once a coordinator has responded, so that a
 * running broker never stops for this reason.
 */
export function coordinatorPortsCheck(runtime: Runtime, config: BrokerConfig): () => Promise<void> {
  const isProtected = config['coordinator.security.protocol'] === 'SSL' || config.ownCoordinator !== undefined;
  let isSettled = isProtected || config['network.trusted'] || !authenticatesClients(config);
  const ask = async (address: string): Promise<void> => {
    const status = await coordinatorStatus(runtime, address, { timeoutMs }).catch((error: unknown) => {
      if (!(error instanceof RpcError)) throw error;
    });
    if (!status) return;
    isSettled = true;
    if (status.openHost !== undefined) refuseOpenPorts(config, [plaintextCoordinator(address, status.openHost)]);
  };
  return async () => {
    if (!isSettled) await Promise.all(config['coordinator.connect'].map(ask));
  };
}
