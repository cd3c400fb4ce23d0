import type { Clock } from '@naru/runtime';
import { decodeProtectedHeader, errors, type JWTPayload, type JWTVerifyGetKey, jwtVerify } from 'jose';

/** Only asymmetric algorithms are accepted. The broker would have to know an HS256 key, and `none` proves nothing. */
const algorithms = ['RS256', 'RS384', 'RS512', 'PS256', 'PS384', 'PS512', 'ES256', 'ES384', 'ES512', 'EdDSA'];

/** One year, because Java clients overflow on a session lifetime of centuries. */
const validMsMax = 365 * 86_400_000;

export interface TokenRules {
  /** Undefined accepts every issuer. */
  readonly issuer: string | undefined;
  /** A token must name one of these audiences, unless the list is empty. */
  readonly audiences: readonly string[];
  /** The claim that names the user. */
  readonly userClaim: string;
  /** How far the clocks of issuer and broker may differ. */
  readonly skewMs: number;
}

export type ValidatedToken =
  | { readonly user: string /** Until the token ends. */; readonly validMs: number }
  /** For the log. */
  | { readonly reason: string };

/** Validates the signature, issuer, audience, times and user of client tokens. */
export class TokenValidator {
  readonly #rules: TokenRules;
  readonly #findKey: JWTVerifyGetKey;
  readonly #clock: Clock;

  constructor(rules: TokenRules, findKey: JWTVerifyGetKey, clock: Clock) {
    this.#rules = rules;
    this.#findKey = findKey;
    this.#clock = clock;
  }

  async validate(token: string): Promise<ValidatedToken> {
    const { issuer, audiences, userClaim, skewMs } = this.#rules;
    try {
      const { payload } = await jwtVerify(token, this.#findKey, {
        algorithms,
        ...(issuer !== undefined && { issuer }),
        ...(audiences.length > 0 && { audience: [...audiences] }),
        requiredClaims: ['exp', 'iat', userClaim],
        clockTolerance: skewMs / 1_000,
        currentDate: new Date(this.#clock.wallMs()),
      });
      return this.#userOf(payload);
    } catch (error) {
      return { reason: reasonOf(error, token, this.#rules) };
    }
  }

  #userOf(payload: JWTPayload): ValidatedToken {
    const { userClaim, skewMs } = this.#rules;
    const { exp = 0, iat = 0, [userClaim]: user } = payload;
    const nowMs = this.#clock.wallMs();
    if (typeof user !== 'string' || user === '')
      return { reason: `the claim '${userClaim}' of its token is not a valid name` };
    if (!(iat * 1_000 <= nowMs + skewMs)) {
      return {
        reason: `the token of ${shown(user)} was issued in the future: compare the clocks of issuer and broker`,
      };
    }
    // A token that has expired within the allowed skew is valid for the remainder of the skew.
    const restMs = Math.trunc(exp * 1_000 - nowMs);
    return { user, validMs: Math.min(restMs > 0 ? restMs : restMs + skewMs, validMsMax) };
  }
}

/** Describes why the token is invalid, without including the token. */
function reasonOf(error: unknown, token: string, rules: TokenRules): string {
  if (error instanceof errors.JWTExpired) {
    return `the token of ${shown(error.payload[rules.userClaim])} expired at ${timeOf(error.payload.exp)}`;
  }
  if (error instanceof errors.JWTClaimValidationFailed) return claimReason(error, rules);
  const { alg, kid } = headerOf(token);
  if (error instanceof errors.JOSEAlgNotAllowed) {
    return `its token is signed with ${shown(alg)}; the broker accepts ${algorithms.join(', ')}`;
  }
  if (error instanceof errors.JWSSignatureVerificationFailed) {
    return `its token was modified, or was not signed with the issuer's key ${shown(kid)}`;
  }
  if (error instanceof errors.JWKSNoMatchingKey) return `the issuer has no key ${shown(kid)} for ${shown(alg)}`;
  if (error instanceof errors.JWKSMultipleMatchingKeys) return "its token does not name one of the issuer's keys (kid)";
  if (error instanceof errors.JOSEError) return `its token is malformed: ${error.message}`;
  return `its token cannot be checked: ${(error as Error).message}`;
}

function claimReason({ claim, reason, payload }: errors.JWTClaimValidationFailed, rules: TokenRules): string {
  if (reason === 'missing' && claim === 'aud') {
    return "its token has no claim 'aud': if the issuer never sets it, replace 'sasl.oauthbearer.expected.audience' with 'sasl.oauthbearer.allow.unverified.audience=true'";
  }
  if (reason === 'missing') return `its token has no claim '${claim}'`;
  if (claim === 'iss') return `its token is from issuer ${shown(payload.iss)}, not from ${shown(rules.issuer)}`;
  if (claim === 'aud')
    return `its token is for ${shown(payload.aud)}, not for ${rules.audiences.map(shown).join(', ')}`;
  if (claim === 'nbf')
    return `the token of ${shown(payload[rules.userClaim])} is not valid before ${timeOf(payload.nbf)}`;
  return `the claim '${claim}' of its token is invalid`;
}

function headerOf(token: string): { readonly alg?: unknown; readonly kid?: unknown } {
  try {
    return decodeProtectedHeader(token);
  } catch {
    return {};
  }
}

const shownMax = 200;

function shown(value: unknown): string {
  const text = JSON.stringify(value) ?? 'none';
  return text.length > shownMax ? `${text.slice(0, shownMax)}…` : text;
}

function timeOf(seconds: unknown): string {
  const time = new Date(Number(seconds) * 1_000);
  return Number.isNaN(time.getTime()) ? String(seconds) : time.toISOString();
}
