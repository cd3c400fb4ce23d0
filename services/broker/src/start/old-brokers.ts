import { CoordinatorError, coordinatorStatus, openSession, type SessionOptions } from '@naru/coordinator-client';
import { backoffMs, sleep } from '@naru/runtime';
import { isCoordinatorError } from '../metadata/coordinator-errors.ts';
import { refuseOldBrokers } from '../metadata/old-brokers.ts';
import { RegistrationError } from '../metadata/registration.ts';
import type { BrokerContext } from './broker-context.ts';
import { servedCluster } from './coordinator-link.ts';

const timeoutMs = 2_000;
const retryMinMs = 50;
const retryMaxMs = 2_000;

/**
 * Waits while a broker before 0.9.0 is registered. No file has changed yet, so this host can return to its release.
 * A broker that finds no quorum recovers its logs in the meantime, and checks when it registers.
 */
export async function outwaitOldBrokers(
  context: BrokerContext,
  sessions: SessionOptions,
  clusterId: string,
): Promise<void> {
  const { runtime, logger, health } = context;
  let refusal: RegistrationError | undefined;
  health.watchRegistration(() => refusal);
  for (let retry = 0; ; retry++) {
    try {
      await check(context, sessions, clusterId);
      refusal = undefined;
      return;
    } catch (error) {
      if (error instanceof RegistrationError) refusal = error;
      else if (!isCoordinatorError(error)) throw error;
    }
    if (refusal === undefined) return;
    const retryMs = backoffMs(retry, retryMinMs, retryMaxMs);
    logger.warn({ err: refusal, retryMs }, 'could not register with the coordinators; retrying');
    await sleep(runtime.timers, retryMs);
  }
}

async function check(context: BrokerContext, sessions: SessionOptions, clusterId: string): Promise<void> {
  const { coordinatorRuntime, config, logger } = context;
  const servers = [await firstWithLeader(context, sessions.servers)];
  const session = await openSession(coordinatorRuntime, { ...sessions, servers, connectTimeoutMs: timeoutMs }, logger);
  try {
    // The registration rejects another cluster.
    if ((await servedCluster(session)) === clusterId) await refuseOldBrokers(session, config['broker.id']);
  } finally {
    await session.close();
  }
}

/** Asks all coordinators at once, so that a silent one does not delay the start. */
function firstWithLeader({ coordinatorRuntime }: BrokerContext, addresses: readonly string[]): Promise<string> {
  const ask = async (address: string): Promise<string> => {
    const { leaderId } = await coordinatorStatus(coordinatorRuntime, address, { timeoutMs });
    return leaderId === 0 ? Promise.reject(new Error(`${address} knows no leader`)) : address;
  };
  return Promise.any(addresses.map(ask)).catch((cause: unknown) => {
    throw new CoordinatorError('connection-loss', 'no coordinator knows a leader', -1, { cause });
  });
}
