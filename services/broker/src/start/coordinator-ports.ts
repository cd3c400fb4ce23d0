import { refuseOpenPorts } from '@naru/config';
import { coordinatorStatus, type SessionOptions } from '@naru/coordinator-client';
import { RpcError } from '@naru/rpc';
import { backoffMs, sleep } from '@naru/runtime';
import { authenticatesClients, plaintextCoordinator } from '../config/broker-ports.ts';
import type { BrokerContext } from './broker-context.ts';
import { withSession } from './cluster.ts';

const timeoutMinMs = 2_000;
const timeoutMaxMs = 30_000;
const retryMs = 500;

/**
 * Asks the coordinators that the broker reaches on the loopback interface without TLS, because only they know what else
 * they bind. It waits until one has responded, so that its `ConfigError` comes before the broker changes any file.
 */
export async function checkCoordinatorPorts(context: BrokerContext, sessions: SessionOptions): Promise<void> {
  const { runtime, config, logger } = context;
  const isProtected = config['coordinator.security.protocol'] === 'SSL' || config.ownCoordinator !== undefined;
  if (isProtected || config['network.trusted'] || !authenticatesClients(config)) return;
  const responds = async (address: string, timeoutMs: number): Promise<boolean> => {
    const status = await coordinatorStatus(runtime, address, { timeoutMs }).catch((error: unknown) => {
      if (!(error instanceof RpcError)) throw error;
    });
    if (status?.openHost !== undefined) refuseOpenPorts(config, [plaintextCoordinator(address, status.openHost)]);
    return status !== undefined;
  };
  for (let retry = 0; ; retry++) {
    const timeoutMs = backoffMs(retry, timeoutMinMs, timeoutMaxMs);
    // One of these addresses serves the session, even if the settings name only former members.
    const responses = await withSession(context, sessions, (_, known) => {
      const addresses = new Set([...sessions.servers, ...known.addresses]);
      return Promise.all([...addresses].map((address) => responds(address, timeoutMs)));
    });
    if (responses.includes(true)) return;
    logger.warn({ timeoutMs }, 'no coordinator has reported its ports; retrying');
    await sleep(runtime.timers, retryMs);
  }
}
