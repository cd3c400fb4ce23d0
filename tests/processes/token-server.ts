import { createServer, type Server } from 'node:https';
import type { AddressInfo } from 'node:net';
import { CertificateAuthority } from '@naru/runtime/certificates';
import { TokenIssuer } from '../../services/broker/src/security/sasl/testing/token-issuer.ts';

/** An OAuth token issuer on a local port. It serves its keys at `/keys` and tokens at `/token`. */
export class TokenServer {
  readonly issuer: TokenIssuer;
  /** The CA that signed this server's certificate, in PEM format. */
  readonly authority: string;
  readonly clientId = 'orders';
  readonly clientSecret = 'se cret:+%';
  /** The lifetime of the issued tokens. */
  seconds = 300;
  /** The number of tokens that clients have requested. */
  issuedCount = 0;
  readonly #server: Server;

  private constructor(issuer: TokenIssuer) {
    const authority = new CertificateAuthority('Issuer');
    const { certificate: cert, key } = authority.issue({ subject: [['CN', 'issuer']], names: ['localhost'] });
    this.issuer = issuer;
    this.authority = authority.certificate;
    this.#server = createServer({ cert, key }, async (request, response) => {
      let body = '';
      for await (const chunk of request) body += chunk;
      const { status, text } = await this.#answer(
        `${request.method} ${request.url}`,
        request.headers.authorization,
        body,
      );
      response.writeHead(status, { 'content-type': 'application/json' }).end(text);
    });
  }

  static async start(): Promise<TokenServer> {
    const server = new TokenServer(await TokenIssuer.create());
    await new Promise<void>((resolve) => server.#server.listen(0, '127.0.0.1', resolve));
    return server;
  }

  get url(): string {
    return `https://localhost:${(this.#server.address() as AddressInfo).port}`;
  }

  token(user: string, claims?: Readonly<Record<string, unknown>>): Promise<string> {
    return this.issuer.token(user, { nowMs: Date.now(), seconds: this.seconds, claims });
  }

  close(): Promise<void> {
    this.#server.closeAllConnections();
    return new Promise((resolve) => this.#server.close(() => resolve()));
  }

  async #answer(call: string, authorization = '', body = ''): Promise<{ status: number; text: string }> {
    if (call === 'GET /keys') return { status: 200, text: this.issuer.keySet };
    if (call !== 'POST /token') return { status: 404, text: 'nothing here' };
    const [id, ...secret] = Buffer.from(authorization.replace('Basic ', ''), 'base64').toString().split(':');
    if (id !== this.clientId || secret.join(':') !== this.clientSecret) {
      return { status: 401, text: JSON.stringify({ error: 'invalid_client' }) };
    }
    const form = new URLSearchParams(body);
    if (form.get('grant_type') !== 'client_credentials') {
      return { status: 400, text: JSON.stringify({ error: 'unsupported_grant_type' }) };
    }
    this.issuedCount++;
    const token = await this.token(this.clientId, { scope: form.get('scope') ?? undefined });
    return {
      status: 200,
      text: JSON.stringify({ access_token: token, expires_in: this.seconds, token_type: 'Bearer' }),
    };
  }
}
