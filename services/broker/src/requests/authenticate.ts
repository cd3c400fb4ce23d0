import { errorCodes, type KafkaErrorName } from '@naru/kafka-protocol';
import { type broker, brokerMethods } from '@naru/rpc';
import type { Caller } from '../security/caller.ts';
import { authenticationFailedMessage } from '../security/sasl/authenticator.ts';
import { nothing } from './authorization/required-acls.ts';
import { defineApi } from './define-api.ts';
import { smallCost } from './limits/request-costs.ts';
import { ofBroker } from './response-source.ts';

export const authenticateApi = defineApi(brokerMethods.authenticate, {
  cost: smallCost,
  source: ofBroker,
  // Authentication requires no permission.
  rule: {
    needs: nothing,
    apply: (_, request, handle) => handle(request),
  },
  handle: (_, request, caller) => authenticate(request, caller),
  audit: 'none',
});

/** Authenticates a gRPC client. `kafka/sasl.ts` does the same for Kafka's protocol. */
async function authenticate(
  { mechanism, token }: broker.AuthenticateRequest,
  { listener, login }: Caller,
): Promise<broker.AuthenticateResponse> {
  if (login === undefined) {
    return failed(
      'ILLEGAL_SASL_STATE',
      `listener ${listener} does not use SASL: connect without a user, or to another port`,
    );
  }
  if (mechanism !== '' && !login.begin(mechanism)) {
    const mechanisms = [...login.rules.mechanisms.keys()];
    const message = `listener ${listener} does not support ${mechanism}; the enabled mechanisms are ${mechanisms.join(', ')}`;
    return { ...failed('UNSUPPORTED_SASL_MECHANISM', message), mechanisms };
  }
  if (!login.isUnderWay)
    return failed('ILLEGAL_SASL_STATE', 'the first authentication request must name the mechanism');
  const step = await login.respond(token);
  if (step.kind === 'refused') return failed('SASL_AUTHENTICATION_FAILED', authenticationFailedMessage);
  const authenticated = step.kind === 'authenticated';
  const sessionLifetimeMs = step.kind === 'authenticated' ? step.validMs : 0;
  return { ...failed('NONE', ''), token: step.token, authenticated, sessionLifetimeMs };
}

export function failed(error: KafkaErrorName, errorMessage: string): broker.AuthenticateResponse {
  return {
    errorCode: errorCodes[error],
    errorMessage,
    token: new Uint8Array(),
    authenticated: false,
    sessionLifetimeMs: 0,
    mechanisms: [],
  };
}
