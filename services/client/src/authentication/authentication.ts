import {
  authMessageOf,
  bearerAcknowledgement,
  clientProof,
  errorCodes,
  formatBearer,
  formatClientFinal,
  formatClientFirst,
  formatPlain,
  parseServerFinal,
  parseServerFirst,
  type ScramKeys,
  type ScramMechanism,
  saltPassword,
  sameBytes,
  scramKeys,
  serverSignature,
} from '@naru/kafka-protocol';
import { type broker, RpcError } from '@naru/rpc';
import { type Address, formatAddress, type Random, type Runtime } from '@naru/runtime';
import { AuthenticationError, NetworkError } from '../errors.ts';
import type { ClientLogger } from '../logger.ts';
import type { TokenCredentials } from '../oauth-option.ts';
import type { Credentials, PasswordCredentials } from '../sasl-option.ts';
import { describeToken, Tokens } from './tokens.ts';

/** Kafka's brokers allow up to 16,384 iterations. A much larger count would block this process for seconds. */
const iterationsMax = 1_000_000;
const nonceBytes = 24;

/**
 * Authenticates or re-authenticates a connection. Returns the session lifetime in milliseconds, or 0 if it is
 * unlimited.
 */
export type Authenticate = (peer: SaslPeer) => Promise<number>;

/** The broker's side of a SASL exchange, in either protocol. */
export interface SaslPeer {
  readonly remote: Address;
  authenticate(request: broker.AuthenticateRequest): Promise<broker.AuthenticateResponse>;
}

type SaslRuntime = Pick<Runtime, 'clock' | 'timers' | 'random'>;

/** The returned function throws an `AuthenticationError` that explains how to fix the problem. */
export function authenticatorOf(credentials: Credentials, runtime: SaslRuntime, logger: ClientLogger): Authenticate {
  if (credentials.mechanism === 'OAUTHBEARER') return tokenAuthenticator(credentials, runtime, logger);
  return passwordAuthenticator(credentials, runtime.random);
}

function tokenAuthenticator(credentials: TokenCredentials, runtime: SaslRuntime, logger: ClientLogger): Authenticate {
  const tokens = new Tokens(credentials.origin, runtime, logger);
  return async (peer) => {
    const token = await tokens.current();
    const extensions = { ...credentials.extensions, ...token.extensions };
    const response = await callTo(peer, { mechanism: 'OAUTHBEARER', token: formatBearer(token.value, extensions) });
    if (response.authenticated) {
      tokens.onAccepted(token);
      return response.sessionLifetimeMs;
    }
    // The broker first reports the invalid token in a challenge, and then fails the authentication.
    const isChallenge = response.errorCode === errorCodes.NONE;
    const acknowledgement = { mechanism: '', token: bearerAcknowledgement };
    const rejection = isChallenge ? await callTo(peer, acknowledgement) : response;
    const text = tokenRejection(rejection, token.value, Object.keys(extensions));
    if (tokens.onRejected(token)) throw new NetworkError(text, { outcome: 'definite' });
    throw new AuthenticationError(text, { code: rejection.errorCode });
  };
}

function tokenRejection(response: broker.AuthenticateResponse, token: string, extensions: readonly string[]): string {
  if (response.errorCode !== errorCodes.SASL_AUTHENTICATION_FAILED) return rejectionText(response, '');
  const fix = 'compare this with the sasl.oauthbearer.* settings of the brokers; their audit.log contains the reason';
  const sent = extensions.length === 0 ? '' : `, with the extensions ${extensions.join(', ')}`;
  return `${response.errorMessage} The token was ${describeToken(token)}${sent}: ${fix}`;
}

function passwordAuthenticator(credentials: PasswordCredentials, random: Random): Authenticate {
  const { mechanism, username } = credentials;
  const scram = mechanism === 'PLAIN' ? undefined : new ScramClient(mechanism, credentials, random);
  return async (peer) => {
    const send = async (token: Uint8Array, name = ''): Promise<broker.AuthenticateResponse> => {
      const response = await callTo(peer, { mechanism: name, token });
      if (response.errorCode === errorCodes.NONE) return response;
      throw new AuthenticationError(rejectionText(response, username), { code: response.errorCode });
    };
    const done = await (scram?.authenticate(send) ??
      send(formatPlain({ user: username, password: credentials.password }), mechanism));
    if (!done.authenticated)
      throw new AuthenticationError(`${formatAddress(peer.remote)} did not complete the authentication`);
    return done.sessionLifetimeMs;
  };
}

async function callTo(peer: SaslPeer, request: broker.AuthenticateRequest): Promise<broker.AuthenticateResponse> {
  try {
    return await peer.authenticate(request);
  } catch (error) {
    if (!(error instanceof RpcError) || error.code !== 'unimplemented') throw error;
    const text = "this listener does not use SASL: set 'security.protocol' to PLAINTEXT or SSL, or use another port";
    throw new AuthenticationError(text, { cause: error });
  }
}

function rejectionText({ errorCode, errorMessage }: broker.AuthenticateResponse, username: string): string {
  switch (errorCode) {
    case errorCodes.SASL_AUTHENTICATION_FAILED:
      return `${errorMessage} The user was '${username}': check the name, the password and 'sasl.mechanism'`;
    case errorCodes.UNSUPPORTED_SASL_MECHANISM:
      return `${errorMessage}: change 'sasl.mechanism'`;
    default:
      return errorMessage;
  }
}

type Send = (token: Uint8Array, mechanism?: string) => Promise<broker.AuthenticateResponse>;

/** The client side of SCRAM. The keys are cached, because hashing the password takes milliseconds. */
class ScramClient {
  readonly #mechanism: ScramMechanism;
  readonly #credentials: PasswordCredentials;
  readonly #random: Random;
  #known: { readonly of: string; readonly keys: ScramKeys } | undefined;

  constructor(mechanism: ScramMechanism, credentials: PasswordCredentials, random: Random) {
    this.#mechanism = mechanism;
    this.#credentials = credentials;
    this.#random = random;
  }

  async authenticate(send: Send): Promise<broker.AuthenticateResponse> {
    const nonce = Buffer.from(this.#random.nextBytes(nonceBytes)).toString('base64');
    const first = formatClientFirst(this.#credentials.username, nonce, this.#credentials.isToken);
    const challenge = await send(Buffer.from(first.header + first.bare), this.#mechanism);
    const text = Buffer.from(challenge.token).toString();
    const server = parseServerFirst(text);
    if (server === undefined || !server.nonce.startsWith(nonce) || server.iterations > iterationsMax)
      throw new AuthenticationError('the broker sent an invalid SCRAM challenge');
    const keys = this.#keysFor(server);
    const withoutProof = formatClientFinal(first.header, server.nonce);
    const signed = authMessageOf(first.bare, text, withoutProof);
    const proof = Buffer.from(clientProof(this.#mechanism, keys, signed)).toString('base64');
    const done = await send(Buffer.from(`${withoutProof},p=${proof}`));
    const signature = parseServerFinal(Buffer.from(done.token).toString());
    if (signature === undefined || !sameBytes(signature, serverSignature(this.#mechanism, keys, signed)))
      throw new AuthenticationError('the broker sent an invalid SCRAM signature, so it may not be the intended server');
    return done;
  }

  #keysFor(server: { readonly salt: Uint8Array; readonly iterations: number }): ScramKeys {
    const of = `${server.iterations}:${Buffer.from(server.salt).toString('base64')}`;
    if (this.#known?.of !== of) {
      const salted = saltPassword(this.#mechanism, this.#credentials.password, server);
      this.#known = { of, keys: scramKeys(this.#mechanism, salted) };
    }
    return this.#known.keys;
  }
}
