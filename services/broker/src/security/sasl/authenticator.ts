import { assert, type Clock, sleep, type Timers } from '@naru/runtime';
import { type Principal, userPrincipal } from '../principal.ts';
import type { Exchange, Mechanism, Refusal, Step } from './exchange.ts';
import { checkReauthentication, type SaslSession, sessionLifetimeMs } from './reauthentication.ts';

/** The same for all reasons: it does not tell whether the user exists. */
export const authenticationFailedMessage = 'Authentication failed: unknown user, wrong password or expired token.';

/** How clients of one listener log in. */
export interface AuthenticationRules {
  /** By name, in the order in which clients are told of them. */
  readonly mechanisms: ReadonlyMap<string, Mechanism>;
  /** `connections.max.reauth.ms`; 0: a login is valid as long as its connection. */
  readonly validMsMax: number;
  /** `connection.failed.authentication.delay.ms`. */
  readonly refusalDelayMs: number;
  /** `sasl.server.max.receive.size`. */
  readonly receivedBytesMax: number;
}

export type AuthenticationResult =
  | { readonly kind: 'challenge'; readonly token: Uint8Array }
  /** `validMs`: 0 without a limit. */
  | { readonly kind: 'authenticated'; readonly token: Uint8Array; readonly validMs: number }
  | { readonly kind: 'refused' };

export interface AuthenticatorOptions {
  readonly rules: AuthenticationRules;
  readonly clock: Clock;
  readonly timers: Timers;
  /** Called after every login, also after a later one on the same connection. */
  readonly onAuthenticated: (principal: Principal, validMs: number) => void;
  /** Called once. The connection is of no more use. */
  readonly onRefused: (reason: string) => void;
}

/**
 * The login of one connection, in either protocol. A client logs in once, and again on the same connection before its
 * login has expired (KIP-368), with the same mechanism and as the same user.
 */
export class Authenticator {
  readonly #options: AuthenticatorOptions;
  #exchange: { readonly mechanism: string; readonly running: Exchange } | undefined;
  #session: SaslSession | undefined;
  #isRefused = false;
  #isBusy = false;

  constructor(options: AuthenticatorOptions) {
    this.#options = options;
  }

  get rules(): AuthenticationRules {
    return this.#options.rules;
  }

  /** Whether the client has to log in, for the first time or again, before it may send other requests. */
  get isDue(): boolean {
    return (
      this.#isRefused || this.#session === undefined || this.#options.clock.monotonicMs() >= this.#session.expiresMs
    );
  }

  /** The client was logged in, and has to log in again. */
  get isExpired(): boolean {
    return this.#session !== undefined && !this.#isRefused && this.isDue;
  }

  /** The client gave wrong credentials. `onRefused` has been or will be called. */
  get isRefused(): boolean {
    return this.#isRefused;
  }

  /** Whether a client that has begun to log in has to send its next message. */
  get isUnderWay(): boolean {
    return this.#exchange !== undefined;
  }

  /** False when the listener does not have the mechanism. */
  begin(name: string): boolean {
    const mechanism = this.rules.mechanisms.get(name);
    if (mechanism === undefined) return false;
    this.#exchange = { mechanism: name, running: mechanism() };
    return true;
  }

  /** Answers the next message. An answer that refuses the client comes late, which slows down guessing. */
  async respond(token: Uint8Array): Promise<AuthenticationResult> {
    assert(this.#exchange !== undefined, 'authentication has not begun');
    const { mechanism, running } = this.#exchange;
    if (this.#isRefused || this.#isBusy) return { kind: 'refused' };
    this.#isBusy = true;
    const proposed = await running.respond(token);
    const step = checkReauthentication(this.#session, mechanism, proposed);
    this.#isBusy = false;
    if (step.kind === 'challenge') return step;
    if (step.kind === 'refused') return this.#refuse(mechanism, step);
    this.#exchange = undefined;
    return this.#accept(mechanism, step);
  }

  #accept(mechanism: string, { user, token, validMs }: Extract<Step, { kind: 'authenticated' }>): AuthenticationResult {
    const { clock, onAuthenticated } = this.#options;
    const lifetimeMs = sessionLifetimeMs(validMs, this.rules.validMsMax);
    const expiresMs = lifetimeMs === 0 ? Number.POSITIVE_INFINITY : clock.monotonicMs() + lifetimeMs;
    const principal = userPrincipal(user);
    this.#session = { mechanism, principal, expiresMs };
    onAuthenticated(principal, lifetimeMs);
    return { kind: 'authenticated', token, validMs: lifetimeMs };
  }

  async #refuse(mechanism: string, { reason, challenge }: Refusal): Promise<AuthenticationResult> {
    this.#isRefused = true;
    const { timers, onRefused } = this.#options;
    await sleep(timers, this.rules.refusalDelayMs);
    // Now, because some clients leave without an answer to the challenge.
    onRefused(`the login with ${mechanism} failed: ${reason}`);
    if (challenge !== undefined) return { kind: 'challenge', token: challenge };
    this.#exchange = undefined;
    return { kind: 'refused' };
  }
}
