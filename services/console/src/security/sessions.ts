import { timingSafeEqual } from 'node:crypto';
import { credentialsIn, HttpError, type HttpRequest } from '@naru/http';
import type { Clock } from '@naru/runtime';
import type { Credentials } from '../api-types.ts';
import { Fields } from '../fields.ts';
import { newSecret, TicketStore } from '../ticket-store.ts';
import { AttemptThrottle } from './attempt-throttle.ts';
import { type Caller, restrictedCaller, unrestrictedCaller } from './caller.ts';
import type { ConsoleSecurity, Identity } from './console-security.ts';

const idleMsMax = 30 * 60_000;

interface Session {
  readonly identity: Identity;
  readonly csrfToken: string;
  readonly expiresMs: number;
  usedMs: number;
}

/** Authenticates requests by the cookie of a session or, for scripts, by an `Authorization` header. */
export class Sessions {
  readonly #security: ConsoleSecurity;
  readonly #brokerId: number;
  readonly #clock: Clock;
  readonly #sessions: TicketStore<Session>;
  readonly #throttle: AttemptThrottle;

  constructor(security: ConsoleSecurity, clock: Clock, brokerId: number) {
    this.#brokerId = brokerId;
    this.#security = security;
    this.#clock = clock;
    this.#sessions = new TicketStore(clock, { total: 1_000, perOwner: 20 });
    this.#throttle = new AttemptThrottle(clock);
  }

  /** Returns undefined if the request has neither credentials nor a valid session. */
  async callerOf(request: HttpRequest): Promise<Caller | undefined> {
    const session = this.#sessionOf(request);
    if (session !== undefined) {
      this.#checkCsrfToken(request, session);
      return { ...restrictedCaller(this.#security, session.identity.principal, request), session };
    }
    const { authorization } = request.headers;
    if (authorization === undefined) return undefined;
    if (this.#security.isNodeToken(authorization)) {
      const { principal, audit } = restrictedCaller(this.#security, 'Token:admin.token', request);
      return unrestrictedCaller(principal, audit);
    }
    const credentials = credentialsIn(authorization);
    if (credentials === undefined)
      throw new HttpError(401, 'the Authorization header must use the scheme Basic or Bearer');
    const { principal } = await this.#authenticate(request, credentials);
    return restrictedCaller(this.#security, principal, request);
  }

  async signIn(request: HttpRequest): Promise<{ readonly caller: Caller; readonly cookie: string }> {
    const fields = new Fields(await request.json());
    const credentials = fields.has('token')
      ? { token: fields.text('token').trim() }
      : { user: fields.text('user'), password: fields.text('password') };
    const identity = await this.#authenticate(request, credentials);
    const lifetimeMs = Math.min(this.#security.sessionTimeoutMs, identity.validMs ?? Number.POSITIVE_INFINITY);
    const times = { expiresMs: this.#clock.wallMs() + lifetimeMs, usedMs: this.#clock.monotonicMs() };
    const session = { identity, csrfToken: newSecret(), ...times };
    this.#sessions.delete(sessionIdOf(request));
    const id = this.#sessions.add(identity.principal, session, lifetimeMs);
    const caller = { ...restrictedCaller(this.#security, identity.principal, request), session };
    caller.audit('signIn', {});
    return { caller, cookie: cookieOf(request, `${this.#brokerId}.${id}`) };
  }

  /** Returns the cookie that replaces that of the session. */
  async signOut(request: HttpRequest): Promise<string> {
    (await this.callerOf(request))?.audit('signOut', {});
    this.#sessions.delete(sessionIdOf(request));
    return `${cookieOf(request, '')}; Max-Age=0`;
  }

  #sessionOf(request: HttpRequest): Session | undefined {
    const id = sessionIdOf(request);
    const session = this.#sessions.get(id);
    const nowMs = this.#clock.monotonicMs();
    if (session === undefined || nowMs - session.usedMs > idleMsMax || !session.identity.isCurrent()) {
      this.#sessions.delete(id);
      return undefined;
    }
    session.usedMs = nowMs;
    return session;
  }

  #checkCsrfToken({ method, headers, peer }: HttpRequest, { csrfToken, identity }: Session): void {
    const [given, expected] = [Buffer.from(String(headers['x-csrf-token'])), Buffer.from(csrfToken)];
    if (method === 'GET' || (given.length === expected.length && timingSafeEqual(given, expected))) return;
    this.#security.audit.refused(peer.host, `a request of ${identity.principal} lacks the CSRF token`);
    throw new HttpError(403, 'the header x-csrf-token does not match the session: reload the page');
  }

  async #authenticate({ peer: { host } }: HttpRequest, credentials: Credentials): Promise<Identity> {
    const user = 'user' in credentials ? credentials.user : undefined;
    let reason = 'too many attempts';
    try {
      return await this.#throttle.run(host, user, async () => {
        const result = await this.#security.authenticate(credentials);
        if (typeof result !== 'string') return result;
        reason = result;
        const problem = user === undefined ? 'The token is not valid or has expired.' : 'Wrong user name or password.';
        throw new HttpError(401, problem);
      });
    } catch (error) {
      if (error instanceof HttpError) this.#security.audit.refused(host, `authentication failed: ${reason}`);
      throw error;
    }
  }
}

/** Browsers share cookies between the ports of a host, so each port needs its own name. */
function cookieName({ peer, headers }: HttpRequest): string {
  return `${peer.isEncrypted ? '__Host-' : ''}naru-session${/:\d+$/.exec(headers.host ?? '')?.[0].replace(':', '-') ?? ''}`;
}

function cookieOf(request: HttpRequest, id: string): string {
  return `${cookieName(request)}=${id}; Path=/; HttpOnly; SameSite=Strict${request.peer.isEncrypted ? '; Secure' : ''}`;
}

/** The id of the broker that keeps the request's session. */
export function homeOf(request: HttpRequest): number | undefined {
  const id = /^(\d+)\./.exec(cookieIn(request))?.[1];
  return id === undefined ? undefined : Number(id);
}

function sessionIdOf(request: HttpRequest): string {
  return cookieIn(request).replace(/^\d+\./, '');
}

function cookieIn(request: HttpRequest): string {
  const prefix = `${cookieName(request)}=`;
  const cookies = (request.headers.cookie ?? '').split(';').map((cookie) => cookie.trim());
  return cookies.find((cookie) => cookie.startsWith(prefix))?.slice(prefix.length) ?? '';
}
