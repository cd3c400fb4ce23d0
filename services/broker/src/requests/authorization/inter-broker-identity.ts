import { controllerMethods, RpcError, type replication } from '@naru/rpc';
import type { BrokerGate } from '../../security/broker-gate.ts';
import type { UnaryEntry } from '../unary-entry.ts';

/**
 * The same requests, answered only to clients that have proved to be brokers. One about the sender itself must be about
 * the broker whose certificate it has shown.
 */
export function onlyFromBrokers(entries: readonly UnaryEntry[], gate: BrokerGate): readonly UnaryEntry[] {
  return entries.map((each) => ({
    ...each,
    handle: (request, caller) => {
      const isAboutSender = each.method.path === controllerMethods.controlledShutdown.path;
      const brokerId = isAboutSender ? (request as replication.ControlledShutdownRequest).brokerId : undefined;
      const refusal = gate.refusalOf(caller, brokerId);
      if (refusal !== undefined) throw new RpcError('permission-denied', refusal);
      return each.handle(request, caller);
    },
  }));
}
