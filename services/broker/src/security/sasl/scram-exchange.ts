import {
  authMessageOf,
  type ClientFirst,
  formatServerFinal,
  formatServerFirst,
  isClientProof,
  parseClientFinal,
  parseClientFirst,
  type ScramCredential,
  type ScramMechanism,
  serverSignature,
} from '@naru/kafka-protocol';
import type { Random } from '@naru/runtime';
import { type Exchange, refused, type Step } from './exchange.ts';
import type { ScramUsers } from './scram-users.ts';

const nonceBytes = 18;

interface Challenge {
  readonly first: ClientFirst;
  readonly text: string;
  readonly nonce: string;
  readonly credential: ScramCredential;
  readonly isUser: boolean;
}

/**
 * The broker's side of SCRAM (RFC 5802, 7677). An unknown user receives a normal challenge and is rejected at the end,
 * so that the responses do not reveal which users exist.
 */
export class ScramExchange implements Exchange {
  readonly #mechanism: ScramMechanism;
  readonly #users: ScramUsers;
  readonly #random: Random;
  #challenge: Challenge | undefined;

  constructor(mechanism: ScramMechanism, users: ScramUsers, random: Random) {
    this.#mechanism = mechanism;
    this.#users = users;
    this.#random = random;
  }

  respond(token: Uint8Array): Step {
    return this.#challenge === undefined ? this.#begin(token) : this.#finish(this.#challenge, token);
  }

  #begin(token: Uint8Array): Step {
    const first = parseClientFirst(token);
    if (first === undefined) return refused('its first SCRAM message is malformed');
    if (first.isToken) return refused('delegation tokens are not supported');
    const { credential, isUser } = this.#users.find(this.#mechanism, first.user);
    const nonce = first.nonce + Buffer.from(this.#random.nextBytes(nonceBytes)).toString('base64');
    const text = formatServerFirst({ nonce, salt: credential.salt, iterations: credential.iterations });
    this.#challenge = { first, text, nonce, credential, isUser };
    return { kind: 'challenge', token: Buffer.from(text) };
  }

  #finish({ first, text, nonce, credential, isUser }: Challenge, token: Uint8Array): Step {
    const final = parseClientFinal(token);
    if (final === undefined) return refused('its final SCRAM message is malformed');
    // Both values must belong to this exchange, so that a recorded exchange cannot be replayed or continued by another
    // client. librdkafka before 2.6.1 prepends its own nonce a second time.
    const isOfThis = final.nonce === nonce || final.nonce === first.nonce + nonce;
    if (!isOfThis || final.header !== first.header) return refused('its final message belongs to another exchange');
    const signed = authMessageOf(first.bare, text, final.withoutProof);
    const isProved = isClientProof(this.#mechanism, credential, signed, final.proof);
    if (!isUser) return refused(`there is no user ${JSON.stringify(first.user)} with ${this.#mechanism}`);
    if (!isProved) return refused(`wrong password for user ${JSON.stringify(first.user)}`);
    const signature = serverSignature(this.#mechanism, credential, signed);
    return { kind: 'authenticated', user: first.user, token: Buffer.from(formatServerFinal(signature)) };
  }
}
