import { controllerMethods, RpcError, type replication } from '@naru/rpc';
import type { BrokerGate } from '../../security/broker-gate.ts';
import type { UnaryEntry } from '../unary-entry.ts';

/**
 * Restricts requests to clients that have authenticated as brokers. A request about the sender itself must name the
 * broker that the sender's certificate identifies.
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
