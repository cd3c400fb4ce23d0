import { apis, errorCodes, type ResponseOf } from '@naru/kafka-protocol';
import {
  type AuthenticationResult,
  type Authenticator,
  authenticationFailedMessage,
} from '../../security/sasl/authenticator.ts';
import { nothing } from '../authorization/required-acls.ts';
import { type KafkaApi, type KafkaResult, kafkaApi } from './kafka-api.ts';
import type { KafkaDependencies } from './kafka-dependencies.ts';
import { unexpected } from './unexpected-error.ts';

type Handshake = ResponseOf<typeof apis.saslHandshake>;
type Authenticated = ResponseOf<typeof apis.saslAuthenticate>;

const authenticationApiKeys: readonly number[] = [
  apis.apiVersions.key,
  apis.saslHandshake.key,
  apis.saslAuthenticate.key,
];

export const saslHandshakeKey = apis.saslHandshake.key;

/** Whether a client may use the API before it has authenticated. */
export function isAllowedBeforeAuthentication(apiKey: number): boolean {
  return authenticationApiKeys.includes(apiKey);
}

/** SaslHandshake 0–1, SaslAuthenticate 0–2. */
export function saslApis(deps: KafkaDependencies): readonly KafkaApi[] {
  const onError = unexpected(deps.logger);
  return [
    kafkaApi(apis.saslHandshake, { versions: [0, 1], needs: nothing }, ({ request, caller, respond }) => {
      respond(handshake(caller.login, request.mechanism));
      return undefined;
    }),
    kafkaApi(apis.saslAuthenticate, { versions: [0, 2], needs: nothing }, ({ request, caller, respond }) => {
      authenticate(caller.login, request.authBytes).then(respond, (error: unknown) => {
        onError(error, apis.saslAuthenticate.name);
        respond({ kind: 'close', reason: 'SaslAuthenticate failed unexpectedly' });
      });
      return undefined;
    }),
  ];
}

/**
 * On a listener without SASL, the response reports that no mechanism is enabled. Without that response, the client
 * would see only a closed connection and retry.
 */
function handshake(login: Authenticator | undefined, mechanism: string): KafkaResult<Handshake> {
  const mechanisms = [...(login?.rules.mechanisms.keys() ?? [])];
  if (login?.begin(mechanism)) return { kind: 'response', response: { errorCode: errorCodes.NONE, mechanisms } };
  return {
    kind: 'response',
    response: { errorCode: errorCodes.UNSUPPORTED_SASL_MECHANISM, mechanisms },
    closing:
      login &&
      `requested the SASL mechanism ${JSON.stringify(mechanism)}; the enabled mechanisms are ${mechanisms.join(', ')}`,
  };
}

async function authenticate(login: Authenticator | undefined, token: Uint8Array): Promise<KafkaResult<Authenticated>> {
  if (!login?.isUnderWay) {
    const errorMessage = login ? 'SaslHandshake must be sent first.' : 'This listener does not use SASL.';
    const response = { errorCode: errorCodes.ILLEGAL_SASL_STATE, errorMessage, authBytes: new Uint8Array() };
    return { kind: 'response', response, closing: login && 'sent SaslAuthenticate without SaslHandshake' };
  }
  const step = await login.respond(token);
  const closing = step.kind === 'refused' ? 'authentication failed' : undefined;
  return { kind: 'response', response: responseOf(step), closing };
}

function responseOf(step: AuthenticationResult): Authenticated {
  if (step.kind === 'refused') {
    const errorCode = errorCodes.SASL_AUTHENTICATION_FAILED;
    return { errorCode, errorMessage: authenticationFailedMessage, authBytes: new Uint8Array() };
  }
  const sessionLifetimeMs = step.kind === 'authenticated' ? step.validMs : 0;
  return { errorCode: errorCodes.NONE, authBytes: step.token, sessionLifetimeMs };
}
