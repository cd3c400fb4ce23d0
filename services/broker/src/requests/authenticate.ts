import { errorCodes, type KafkaErrorName } from '@naru/kafka-protocol';
import type { broker } from '@naru/rpc';
import type { Caller } from '../security/caller.ts';
import { refusedLogin } from '../security/sasl/login.ts';
import type { Rule } from './authorization/acl-rule.ts';
import { nothing } from './authorization/required-acls.ts';

/** Authentication requires no permission. */
export const authenticateRule: Rule<broker.AuthenticateRequest, broker.AuthenticateResponse> = {
  needs: nothing,
  apply: (_, request, handle) => handle(request),
};

/** Authenticates a gRPC client. `kafka/sasl.ts` does the same for Kafka's protocol. */
export async function authenticate(
  { mechanism, token }: broker.AuthenticateRequest,
  { listener, login }: Caller,
): Promise<broker.AuthenticateResponse> {
  if (login === undefined) {
    return failed(
      'ILLEGAL_SASL_STATE',
      `listener ${listener} has no logins: connect without a user, or to another port`,
    );
  }
  if (mechanism !== '' && !login.begin(mechanism)) {
    const mechanisms = [...login.rules.mechanisms.keys()];
    const message = `listener ${listener} has no logins with ${mechanism}, but with ${mechanisms.join(', ')}`;
    return { ...failed('UNSUPPORTED_SASL_MECHANISM', message), mechanisms };
  }
  if (!login.isUnderWay) return failed('ILLEGAL_SASL_STATE', 'the first request of a login has to name the mechanism');
  const answer = await login.respond(token);
  if (answer.kind === 'refused') return failed('SASL_AUTHENTICATION_FAILED', refusedLogin);
  const authenticated = answer.kind === 'authenticated';
  const sessionLifetimeMs = answer.kind === 'authenticated' ? answer.validMs : 0;
  return { ...failed('NONE', ''), token: answer.token, authenticated, sessionLifetimeMs };
}

function failed(error: KafkaErrorName, errorMessage: string): broker.AuthenticateResponse {
  return {
    errorCode: errorCodes[error],
    errorMessage,
    token: new Uint8Array(),
    authenticated: false,
    sessionLifetimeMs: 0,
    mechanisms: [],
  };
}
