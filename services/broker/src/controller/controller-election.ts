import type { CoordinatorSession, WriteOperation, Zxid } from '@naru/coordinator-client';
import { isCoordinatorError } from '../metadata/coordinator-errors.ts';
import type { Member } from '../metadata/partition-state.ts';
import { decodeControllerEpoch, encodeController, encodeControllerEpoch } from '../metadata/znode-codecs.ts';
import { paths } from '../metadata/znode-paths.ts';

/** An election that this broker has won. It may write as controller until another broker raises the epoch. */
export interface Election {
  /** The controller epoch. */
  readonly epoch: number;
  /** Version of the znode `/controller_epoch` after the election. Every write of the controller checks it (row 23). */
  readonly epochVersion: number;
  /** czxid of this broker's `/controller`. */
  readonly czxid: Zxid;
}

export type ElectionResult =
  | { readonly kind: 'elected'; readonly election: Election }
  /** A controller already exists, or another broker raised the epoch concurrently. */
  | { readonly kind: 'lost' }
  /** The session or the registration of this incarnation has expired. */
  | { readonly kind: 'not-registered' };

/**
 * Makes one attempt to become the controller. A single multi creates the ephemeral `/controller` and increments
 * `/controller_epoch` from the version that was read, so a controller never has a stale epoch. The same multi checks
 * the candidate's registration, because other brokers look up the controller's address there.
 *
 * With `replacedEpoch`, the multi first deletes `/controller` if the controller still has that epoch.
 */
export async function elect(
  session: CoordinatorSession,
  self: Member,
  nowMs: number,
  replacedEpoch?: number,
): Promise<ElectionResult> {
  try {
    const current = await session.getData(paths.controllerEpoch);
    const epoch = current === undefined ? 1 : decodeControllerEpoch(current.path, current.data) + 1;
    const epochVersion = current === undefined ? 0 : current.stat.version + 1;
    const data = encodeControllerEpoch(epoch);
    const operations: readonly WriteOperation[] = [
      { kind: 'check', path: paths.broker(self.brokerId), czxid: self.brokerEpoch },
      current === undefined
        ? { kind: 'create', path: paths.controllerEpoch, data }
        : { kind: 'set-data', path: paths.controllerEpoch, data, version: current.stat.version },
      ...(replacedEpoch === epoch - 1 ? [{ kind: 'delete', path: paths.controller } as const] : []),
      { kind: 'create', path: paths.controller, data: encodeController(self.brokerId, nowMs), ephemeral: true },
    ];
    const { zxid } = await session.write(operations);
    return { kind: 'elected', election: { epoch, epochVersion, czxid: zxid } };
  } catch (error) {
    return failureOf(session, error);
  }
}

async function failureOf(session: CoordinatorSession, error: unknown): Promise<ElectionResult> {
  if (!isCoordinatorError(error)) throw error;
  if (error.code === 'session-expired') return { kind: 'not-registered' };
  if (error.code === 'connection-loss') return { kind: 'lost' };
  if (error.failedIndex === 0) return { kind: 'not-registered' };
  if (error.code === 'node-exists' || error.code === 'bad-version' || error.code === 'no-node') {
    return (await earlierElection(session)) ?? { kind: 'lost' };
  }
  throw error;
}

/**
 * Recovers an election that an earlier attempt won but whose response was lost. No other broker can raise the epoch
 * while this broker's `/controller` exists, so an epoch that is read between two reads of the same `/controller`
 * belongs to that election.
 */
async function earlierElection(session: CoordinatorSession): Promise<ElectionResult | undefined> {
  try {
    const before = await session.exists(paths.controller);
    if (before?.ephemeralOwner !== session.id) return undefined;
    const epoch = await session.getData(paths.controllerEpoch);
    const after = await session.exists(paths.controller);
    if (epoch === undefined || after?.czxid !== before.czxid) return undefined;
    return {
      kind: 'elected',
      election: {
        epoch: decodeControllerEpoch(epoch.path, epoch.data),
        epochVersion: epoch.stat.version,
        czxid: before.czxid,
      },
    };
  } catch (error) {
    if (isCoordinatorError(error)) return undefined;
    throw error;
  }
}

/** Deletes `/controller` if this broker still owns it, so that another broker is elected immediately. */
export async function resign(session: CoordinatorSession, election: Election): Promise<void> {
  try {
    await session.write([
      { kind: 'check', path: paths.controller, czxid: election.czxid },
      { kind: 'delete', path: paths.controller },
    ]);
  } catch (error) {
    if (!isCoordinatorError(error)) throw error;
  }
}
