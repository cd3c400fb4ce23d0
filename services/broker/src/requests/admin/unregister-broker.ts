import { apis, errorCodes } from '@naru/kafka-protocol';
import { type broker, brokerMethods } from '@naru/rpc';
import type { Controller } from '../../controller/controller.ts';
import type { Refusal } from '../../controller/core/refusal.ts';
import type { ControllerCall } from '../../controller/forwarder.ts';
import { theCluster } from '../authorization/access.ts';
import { type Need, need } from '../authorization/required-acls.ts';
import { defineApi } from '../define-api.ts';
import { defaultTimeout, orNull } from '../kafka/wire-values.ts';
import { smallCost } from '../limits/request-costs.ts';
import { type AdminDependencies, asController, controllerTimeout, deadlineOf } from './admin-dependencies.ts';

const forwarded: Need = { ...need('cluster-action', 'cluster'), when: 'from a broker' };
const removal: Need = { ...need('alter', 'cluster'), when: 'from a client' };

export const unregisterBrokerApi = defineApi(brokerMethods.unregisterBroker, {
  cost: smallCost,
  // A broker authorizes the client before it forwards the request to the controller.
  rule: {
    needs: [removal, forwarded],
    apply: (access, request, handle) => {
      const refusal = access.refusal([request.toController ? forwarded : removal], theCluster);
      return refusal === undefined ? handle(request) : responseOf(refusal);
    },
  },
  handle: ({ admin }, request) => unregisterBroker(admin, request),
  audit: ({ brokerId: broker, toController }, { errorCode }) =>
    // The broker that received the client's request writes the audit entry.
    toController ? [] : [{ broker, errorCode }],
}).withKafka(apis.unregisterBroker, [0, 0], async ({ brokerId }, { call }) => {
  const { errorCode, errorMessage } = await call({ brokerId, timeoutMs: defaultTimeout });
  return { errorCode, errorMessage: orNull(errorMessage) };
});

/**
 * Excludes a broker that will not return from the replica assignment of new partitions. The broker keeps its replicas
 * until they are reassigned. If it registers again, it is used like any other broker.
 */
async function unregisterBroker(
  { forwarder, clock }: AdminDependencies,
  request: broker.UnregisterBrokerRequest,
): Promise<broker.UnregisterBrokerResponse> {
  if (request.toController) return forwarder.answer(unregisterCall, request);
  const deadlineMs = deadlineOf(clock, request.timeoutMs);
  const forwarded = await forwarder.forward(unregisterCall, { ...request, toController: true }, deadlineMs);
  return forwarded.ok ? forwarded.response : responseOf(controllerTimeout);
}

/** Runs on the controller. */
async function unregisterAtController(
  controller: Controller,
  { brokerId }: broker.UnregisterBrokerRequest,
): Promise<broker.UnregisterBrokerResponse> {
  return responseOf(await asController<{ readonly ok: true }>(controller, (term) => term.unregisterBroker(brokerId)));
}

function responseOf(result: { readonly ok: true } | Refusal): broker.UnregisterBrokerResponse {
  if (result.ok) return { errorCode: errorCodes.NONE, errorMessage: '' };
  return { errorCode: errorCodes[result.error], errorMessage: result.message };
}

const unregisterCall: ControllerCall<broker.UnregisterBrokerRequest, broker.UnregisterBrokerResponse> = {
  method: brokerMethods.unregisterBroker,
  answer: unregisterAtController,
  isNotController: ({ errorCode }) => errorCode === errorCodes.NOT_CONTROLLER,
};
