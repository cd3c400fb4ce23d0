import { refuseOpenPorts } from '@naru/config';
import { coordinatorStatus, type SessionOptions } from '@naru/coordinator-client';
import { RpcError } from '@naru/rpc';
import { authenticatesClients, plaintextCoordinator } from '../config/broker-ports.ts';
import type { BrokerContext } from './broker-context.ts';
import { withSession } from './cluster.ts';

const timeoutMs = 2_000;

/**
 * Asks the coordinators that the broker reaches on the loopback interface without TLS, because only they know what else
 * they bind. It waits for them, so that its `ConfigError` comes before the broker changes any file.
 */
export async function checkCoordinatorPorts(context: BrokerContext, sessions: SessionOptions): Promise<void> {
  const { runtime, config } = context;
  const isProtected = config['coordinator.security.protocol'] === 'SSL' || config.ownCoordinator !== undefined;
  if (isProtected || config['network.trusted'] || !authenticatesClients(config)) return;
  const ask = async (address: string): Promise<void> => {
    const status = await coordinatorStatus(runtime, address, { timeoutMs }).catch((error: unknown) => {
      if (!(error instanceof RpcError)) throw error;
    });
    if (status?.openHost !== undefined) refuseOpenPorts(config, [plaintextCoordinator(address, status.openHost)]);
  };
  await withSession(context, sessions, () => Promise.all(config['coordinator.connect'].map(ask)));
}
