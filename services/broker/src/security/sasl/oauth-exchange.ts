import { bearerRefusal, parseBearer } from '@naru/kafka-protocol';
import { type Exchange, refused, type Step } from './exchange.ts';
import type { TokenValidator } from './token-validator.ts';

/** The broker's side of OAUTHBEARER (RFC 7628, KIP-255): one message with a token. */
export class OauthExchange implements Exchange {
  readonly #validator: TokenValidator;

  constructor(validator: TokenValidator) {
    this.#validator = validator;
  }

  async respond(message: Uint8Array): Promise<Step> {
    const given = parseBearer(message);
    if (given === undefined) return refused('its OAUTHBEARER message is malformed');
    const result = await this.#validator.validate(given.token);
    if ('reason' in result) return { ...refused(result.reason), challenge: Buffer.from(bearerRefusal) };
    if (given.identity !== undefined && given.identity !== result.user) {
      return refused(
        `it requested the identity ${JSON.stringify(given.identity)} with the token of ${JSON.stringify(result.user)}`,
      );
    }
    return { kind: 'authenticated', user: result.user, token: new Uint8Array(), validMs: result.validMs };
  }
}
