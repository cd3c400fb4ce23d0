import { exportJWK, generateKeyPair, type JWK, type JWTPayload, SignJWT } from 'jose';

type PrivateKey = Awaited<ReturnType<typeof generateKeyPair>>['privateKey'];

interface IssuerKey {
  readonly kid: string;
  readonly jwk: JWK;
  readonly privateKey: PrivateKey;
}

export interface TokenOptions {
  /** Overrides the default claims. An undefined value removes a claim. */
  readonly claims?: Readonly<Record<string, unknown>> | undefined;
  /** Milliseconds since 1970. */
  readonly nowMs: number;
  /** The lifetime of the token. Defaults to 5 minutes. */
  readonly seconds?: number | undefined;
  /** The key that the token names; default: the one that signs it. */
  readonly kid?: string | undefined;
}

/** Issues tokens for tests, and has the public keys to check them. */
export class TokenIssuer {
  readonly name = 'https://issuer.example';
  readonly audience = 'naru';
  #keys: IssuerKey[] = [];
  #count = 0;

  static async create(): Promise<TokenIssuer> {
    const issuer = new TokenIssuer();
    await issuer.rotate();
    return issuer;
  }

  /** The set of its public keys, as JSON. */
  get keySet(): string {
    return JSON.stringify({ keys: this.#keys.map(({ jwk }) => jwk) });
  }

  get key(): IssuerKey {
    return this.#keys[0] as IssuerKey;
  }

  /** Signs with a new key from now on. The previous key is removed from the set. */
  async rotate(): Promise<void> {
    const { publicKey, privateKey } = await generateKeyPair('ES256', { extractable: true });
    const kid = `key-${++this.#count}`;
    const jwk = { ...(await exportJWK(publicKey)), kid, alg: 'ES256', use: 'sig' };
    this.#keys = [{ kid, jwk, privateKey }];
  }

  async token(user: string | undefined, { claims, nowMs, seconds = 300, kid }: TokenOptions): Promise<string> {
    const now = Math.floor(nowMs / 1_000);
    const usual = { iss: this.name, aud: this.audience, sub: user, iat: now, exp: now + seconds };
    const header = { alg: 'ES256', kid: kid ?? this.key.kid };
    return new SignJWT({ ...usual, ...claims } as JWTPayload).setProtectedHeader(header).sign(this.key.privateKey);
  }
}
