import { assert, type Clock, type Runtime, sleep, type Timers } from '@naru/runtime';
import { type Principal, userPrincipal } from '../principal.ts';
import { type Exchange, type Mechanism, type Refusal, refused, type Step } from './exchange.ts';
import { checkReauthentication, type SaslSession, sessionLifetimeMs } from './reauthentication.ts';

/** The same message for every cause, so that it does not reveal whether the user exists. */
export const authenticationFailedMessage = 'Authentication failed: unknown user, wrong password or expired token.';

/** The time that the broker takes to read the requests that were waiting in a socket. */
const backlogMs = 1_000;
/** A client can prolong a pause, for example by not reading its responses, so the grace period must be bounded. */
const overdueMsMax = 30_000;

/** The SASL settings of one listener. */
export interface AuthenticationRules extends Pick<Runtime, 'pbkdf2'> {
  /** By name, in the order in which the mechanisms are advertised to clients. */
  readonly mechanisms: ReadonlyMap<string, Mechanism>;
  /** Whether the cluster lacks the credential with which the user has authenticated. */
  readonly isDeleted?: (mechanism: string, user: string) => boolean;
  /** `connections.max.reauth.ms`. With 0, a session lasts as long as its connection. */
  readonly validMsMax: number;
  /** `connection.failed.authentication.delay.ms`. */
  readonly refusalDelayMs: number;
  /** `sasl.server.max.receive.size`. */
  readonly receivedBytesMax: number;
}

export type AuthenticationResult =
  | { readonly kind: 'challenge'; readonly token: Uint8Array }
  /** `validMs` is 0 if the session does not expire. */
  | { readonly kind: 'authenticated'; readonly token: Uint8Array; readonly validMs: number }
  | { readonly kind: 'refused' };

export interface AuthenticatorOptions {
  readonly rules: AuthenticationRules;
  readonly clock: Clock;
  readonly timers: Timers;
  /**
   * Runs a step of the first authentication when its turn has come. Steps with the same `kind` share a queue. Resolves
   * with undefined if the connection has closed. Without this option, no step waits.
   */
  readonly inTurn?: <Result>(kind: object, step: () => Result | Promise<Result>) => Promise<Result | undefined>;
  /** Called after every successful authentication and re-authentication. */
  readonly onAuthenticated: (principal: Principal, validMs: number) => void;
  /** Called once. The connection cannot be used afterwards. */
  readonly onRefused: (reason: string) => void;
}

/**
 * The SASL authentication of one connection, in either protocol. A client authenticates once, and re-authenticates on
 * the same connection before its session expires (KIP-368). See `reauthentication.ts`.
 */
export class Authenticator {
  readonly #options: AuthenticatorOptions;
  #exchange: { readonly mechanism: string; readonly running: Exchange } | undefined;
  #session: SaslSession | undefined;
  #isRefused = false;
  #isBusy = false;
  /** The session that was created by `resumed`, which is not extended again. */
  #extended: SaslSession | undefined;

  constructor(options: AuthenticatorOptions) {
    this.#options = options;
  }

  get rules(): AuthenticationRules {
    return this.#options.rules;
  }

  /** Whether the client must authenticate or re-authenticate before it may send other requests. */
  get isDue(): boolean {
    return (
      this.#isRefused || this.#session === undefined || this.#options.clock.monotonicMs() >= this.#session.expiresMs
    );
  }

  /** The session has expired, and the client must re-authenticate. */
  get isExpired(): boolean {
    return this.#session !== undefined && !this.#isRefused && this.isDue;
  }

  /** The client presented invalid credentials. `onRefused` has been or will be called. */
  get isRefused(): boolean {
    return this.#isRefused;
  }

  /** The client has authenticated, and its user has since been deleted. */
  get isDeleted(): boolean {
    const session = this.#session;
    return session !== undefined && this.rules.isDeleted?.(session.mechanism, session.user) === true;
  }

  /** Whether an exchange is in progress and is waiting for the client's next message. */
  get isUnderWay(): boolean {
    return this.#exchange !== undefined;
  }

  /**
   * Called when the broker resumes reading the connection. If the session expired during the pause, the requests that
   * are waiting may have been sent in time, and the re-authentication may be waiting behind them.
   */
  resumed(pausedMs: number): void {
    const session = this.#session;
    if (session === undefined || session === this.#extended) return;
    const nowMs = this.#options.clock.monotonicMs();
    const overdueMs = nowMs - session.expiresMs;
    if (overdueMs < 0 || overdueMs >= Math.min(pausedMs, overdueMsMax)) return;
    this.#extended = { ...session, expiresMs: nowMs + backlogMs };
    this.#session = this.#extended;
  }

  /** Each mechanism has its own queue, so that an unreachable token issuer does not delay logins with passwords. */
  inTurn<Result>(step: () => Result | Promise<Result>, mechanism = ''): Result | Promise<Result | undefined> {
    const { inTurn, rules } = this.#options;
    if (inTurn === undefined || this.#session !== undefined || this.#isRefused) return step();
    return inTurn(rules.mechanisms.get(mechanism) ?? rules, step);
  }

  /** Returns false if the mechanism is not enabled on the listener. */
  begin(name: string): boolean {
    const mechanism = this.rules.mechanisms.get(name);
    if (mechanism === undefined) return false;
    this.#exchange = { mechanism: name, running: mechanism() };
    return true;
  }

  /** Responds to the next message. A rejection is delayed to slow down password guessing. */
  async respond(token: Uint8Array): Promise<AuthenticationResult> {
    assert(this.#exchange !== undefined, 'authentication has not begun');
    const { mechanism, running } = this.#exchange;
    if (this.#isRefused || this.#isBusy) return { kind: 'refused' };
    this.#isBusy = true;
    const proposed = await this.inTurn(() => running.respond(token), mechanism);
    if (proposed === undefined) return { kind: 'refused' };
    const step = checkReauthentication(this.#session, mechanism, proposed);
    this.#isBusy = false;
    if (step.kind === 'challenge') return step;
    if (step.kind === 'refused') return this.#refuse(mechanism, step);
    // The user may have been deleted during the exchange.
    if (this.rules.isDeleted?.(mechanism, step.user)) return this.#refuse(mechanism, refused('the user was deleted'));
    this.#exchange = undefined;
    return this.#accept(mechanism, step);
  }

  #accept(mechanism: string, { user, token, validMs }: Extract<Step, { kind: 'authenticated' }>): AuthenticationResult {
    const { clock, onAuthenticated } = this.#options;
    const lifetimeMs = sessionLifetimeMs(validMs, this.rules.validMsMax);
    const expiresMs = lifetimeMs === 0 ? Number.POSITIVE_INFINITY : clock.monotonicMs() + lifetimeMs;
    const principal = userPrincipal(user);
    this.#session = { mechanism, user, expiresMs };
    onAuthenticated(principal, lifetimeMs);
    return { kind: 'authenticated', token, validMs: lifetimeMs };
  }

  async #refuse(mechanism: string, { reason, challenge }: Refusal): Promise<AuthenticationResult> {
    this.#isRefused = true;
    const { timers, onRefused } = this.#options;
    await sleep(timers, this.rules.refusalDelayMs);
    // Reported before the challenge is sent, because some clients disconnect without responding to it.
    onRefused(`authentication with ${mechanism} failed: ${reason}`);
    if (challenge !== undefined) return { kind: 'challenge', token: challenge };
    this.#exchange = undefined;
    return { kind: 'refused' };
  }
}
