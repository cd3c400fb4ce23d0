import { errorCodes } from '@naru/kafka-protocol';
import { controllerMethods, type replication } from '@naru/rpc';
import type { Clock } from '@naru/runtime';
import type { Controller } from '../../controller/controller.ts';
import type { PartitionKey } from '../../controller/core/planner.ts';
import type { ControllerCall, ControllerForwarder } from '../../controller/forwarder.ts';
import type { Member } from '../../metadata/partition-state.ts';
import { asController } from './admin-dependencies.ts';

export type ShutdownResult =
  /**
   * The partitions that this broker still leads because no other replica could take over. The broker must now stop
   * fetching, because it has been removed from the ISRs.
   */
  | { readonly ok: true; readonly remaining: readonly PartitionKey[] }
  | { readonly ok: false; readonly reason: 'timeout' | 'stale-broker-epoch' };

/** Asks the controller to move this broker's leaderships to other brokers, before the broker stops. */
export async function leaveGracefully(
  deps: { readonly forwarder: ControllerForwarder; readonly clock: Clock },
  self: Member,
  timeoutMs: number,
): Promise<ShutdownResult> {
  const request = { brokerId: self.brokerId, brokerEpoch: self.brokerEpoch };
  const forwarded = await deps.forwarder.forward(controlledShutdownCall, request, deps.clock.monotonicMs() + timeoutMs);
  if (!forwarded.ok) return { ok: false, reason: 'timeout' };
  const { errorCode, remaining } = forwarded.response;
  return errorCode === errorCodes.NONE ? { ok: true, remaining } : { ok: false, reason: 'stale-broker-epoch' };
}

/** Runs on the controller. */
export async function controlledShutdownAtController(
  controller: Controller,
  request: replication.ControlledShutdownRequest,
): Promise<replication.ControlledShutdownResponse> {
  const member = { brokerId: request.brokerId, brokerEpoch: request.brokerEpoch };
  const result = await asController(controller, async (term) => {
    const remaining = await term.controlledShutdown(member);
    return { ok: true, remaining } as const;
  });
  if (!result.ok) return { errorCode: errorCodes[result.error], remaining: [] };
  if (result.remaining === undefined) return { errorCode: errorCodes.STALE_BROKER_EPOCH, remaining: [] };
  return { errorCode: errorCodes.NONE, remaining: [...result.remaining] };
}

export const controlledShutdownCall: ControllerCall<
  replication.ControlledShutdownRequest,
  replication.ControlledShutdownResponse
> = {
  method: controllerMethods.controlledShutdown,
  answer: controlledShutdownAtController,
  isNotController: (response) => response.errorCode === errorCodes.NOT_CONTROLLER,
};
