import type { AuditLog, Logger } from '@naru/observability';
import { tokenIn } from './credentials.ts';
import { HttpError } from './http-error.ts';
import { TokenFile } from './token-file.ts';

/** Configures authentication and auditing for HTTP requests that modify a node. */
export interface ChangePolicy {
  /** The directory in which a secured node stores its token. If undefined, changes do not require authentication. */
  readonly tokenDirectory: string | undefined;
  readonly audit: Pick<AuditLog, 'changed' | 'denied'> | undefined;
}

/** A request with a method other than GET. */
export interface ChangeRequest {
  /** Method and path. */
  readonly action: string;
  /** The address of the client. */
  readonly host: string;
  readonly authorization: string | undefined;
}

const tokenFileName = 'admin.token';
const anonymous = 'User:ANONYMOUS';
const tokenHolder = `Token:${tokenFileName}`;
/** A Basic challenge causes a browser to prompt the user for the token. */
const challenge = { 'www-authenticate': `Basic realm="${tokenFileName}", Bearer` };

/**
 * Authenticates and audits modifying requests. A caller is authorized if it can read the token in the node's directory,
 * in which case it could also edit the node's data. This scheme works on both brokers and coordinators (which have no
 * user accounts), does not depend on other nodes, and never sends a user's password over a port without TLS.
 */
export class ChangeGuard {
  readonly #token: TokenFile | undefined;
  readonly #audit: ChangePolicy['audit'];
  readonly #logger: Logger;
  #isUnwritten = false;

  constructor({ tokenDirectory, audit }: ChangePolicy, logger: Logger) {
    this.#token = tokenDirectory === undefined ? undefined : new TokenFile(`${tokenDirectory}/${tokenFileName}`);
    this.#audit = audit;
    this.#logger = logger;
  }

  /** A full disk must not stop the node. Changes are rejected until a later request succeeds in writing the file. */
  writeToken(): void {
    try {
      this.#token?.write();
      this.#isUnwritten = false;
    } catch (err) {
      if (!this.#isUnwritten) this.#logger.error({ err }, `cannot write ${tokenFileName}; HTTP changes are rejected`);
      this.#isUnwritten = true;
    }
  }

  hasToken(authorization: string): boolean {
    return this.#token?.matches(tokenIn(authorization)) === true;
  }

  /** Fails with status 401 if the request requires the token and does not include it. */
  authenticate(request: ChangeRequest): void {
    const given = tokenIn(request.authorization);
    if (this.#token === undefined || this.#token.matches(given)) return;
    this.refused(request, given === '' ? 'the token of the node' : 'the current token of the node');
    // The file may have been deleted or damaged.
    this.writeToken();
    const fix = `send 'Authorization: Bearer TOKEN' with the content of ${tokenFileName} in the directory of this node`;
    const problem = given === '' ? 'needs authentication' : 'has a wrong token; the token changes at every restart';
    throw new HttpError(401, `${request.action} ${problem}: ${fix}`, challenge);
  }

  refused({ action, host }: ChangeRequest, needs: string): void {
    this.#audit?.denied({ principal: anonymous, host, listener: 'HTTP' }, `${needs} for ${action}`);
  }

  /** Records an authenticated request. `details` must contain neither secrets nor records. */
  changed({ action, host }: ChangeRequest, details: Readonly<Record<string, unknown>>): void {
    const principal = this.#token === undefined ? anonymous : tokenHolder;
    this.#audit?.changed({ principal, host, listener: 'HTTP' }, action, details);
  }
}
