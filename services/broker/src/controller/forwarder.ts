import type { Logger } from '@naru/observability';
import { RpcError, type UnaryCaller, type UnaryMethod } from '@naru/rpc';
import { backoffMs, type Clock, sleep, type Timers, within } from '@naru/runtime';
import type { MetadataPublisher } from '../metadata/metadata-publisher.ts';
import type { Controller } from './controller.ts';

const retryMinMs = 20;
const retryMaxMs = 200;

export interface ForwarderOptions {
  /** Implemented by `PeerChannels`. */
  readonly peers: {
    routeTo(brokerId: number, hasRole: () => boolean): Promise<UnaryCaller>;
  };
  readonly publisher: MetadataPublisher;
  /** The controller of this broker. While it is active, requests are handled locally. */
  readonly controller: Controller;
  readonly timers: Timers;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** One type of controller request: its RPC method, and the handler that runs when this broker is the controller. */
export interface ControllerCall<Request, Response> {
  readonly method: UnaryMethod<Request, Response>;
  readonly answer: (controller: Controller, request: Request) => Promise<Response>;
  readonly isNotController: (response: Response) => boolean;
}

export type Forwarded<Response> =
  /**
   * `mayRepeat` is true if an earlier attempt may have been executed. If the response reports that the change already
   * exists, that attempt may have made it.
   */
  | { readonly ok: true; readonly response: Response; readonly mayRepeat: boolean }
  | { readonly ok: false; readonly reason: 'timeout' };

/**
 * Sends a request to the controller, and retries after a controller change until a response arrives or the request
 * times out.
 */
export class ControllerForwarder {
  readonly #options: ForwarderOptions;
  #closed = false;

  constructor(options: ForwarderOptions) {
    this.#options = options;
  }

  /** The controller of this broker, for requests that are not forwarded. */
  get controller(): Controller {
    return this.#options.controller;
  }

  async forward<Request, Response>(
    call: ControllerCall<Request, Response>,
    request: Request,
    deadlineMs: number,
  ): Promise<Forwarded<Response>> {
    const { clock, timers } = this.#options;
    let mayRepeat = false;
    for (let retry = 0; !this.#closed; retry++) {
      const remainingMs = deadlineMs - clock.monotonicMs();
      if (remainingMs <= 0) break;
      const attempt = await this.#attempt(call, request, remainingMs);
      if (attempt.kind === 'answer' && !call.isNotController(attempt.response)) {
        return { ok: true, response: attempt.response, mayRepeat };
      }
      // A controller that was replaced during the request may have executed part of it.
      mayRepeat ||= attempt.kind !== 'not-sent';
      const delayMs = backoffMs(retry, retryMinMs, retryMaxMs);
      await sleep(timers, Math.min(delayMs, Math.max(0, deadlineMs - clock.monotonicMs())));
    }
    return { ok: false, reason: 'timeout' };
  }

  /**
   * Handles a request that another broker has forwarded. If this broker is not the controller, the response reports
   * that.
   */
  answer<Request, Response>(call: ControllerCall<Request, Response>, request: Request): Promise<Response> {
    return call.answer(this.#options.controller, request);
  }

  close(): void {
    this.#closed = true;
  }

  async #attempt<Request, Response>(
    call: ControllerCall<Request, Response>,
    request: Request,
    timeoutMs: number,
  ): Promise<Attempt<Response>> {
    const { controller, publisher, peers, logger } = this.#options;
    if (controller.term !== undefined) return this.#handleLocally(call.answer(controller, request), timeoutMs);
    const broker = publisher.image.brokers.get(publisher.image.controllerId);
    if (broker === undefined) return { kind: 'not-sent' };
    const isController = (): boolean =>
      publisher.image.controllerId === broker.id && publisher.image.brokers.get(broker.id)?.epoch === broker.epoch;
    let route: UnaryCaller;
    try {
      route = await peers.routeTo(broker.id, isController);
    } catch (error) {
      logger.info({ err: error, controller: broker.id }, 'could not connect to the controller');
      return { kind: 'not-sent' };
    }
    try {
      return { kind: 'answer', response: await route.call(call.method, request, timeoutMs) };
    } catch (error) {
      if (!(error instanceof RpcError)) throw error;
      logger.info({ err: error, controller: broker.id }, 'the controller did not respond');
      return { kind: 'no-answer' };
    }
  }

  /**
   * Handles a request while this broker is the controller. The timeout is needed because the controller may wait for
   * the coordinators beyond the client's deadline.
   */
  async #handleLocally<Response>(answer: Promise<Response>, timeoutMs: number): Promise<Attempt<Response>> {
    const answered = answer.then((response) => ({ kind: 'answer', response }) as const);
    return (await within({ runtime: this.#options }, timeoutMs, answered)) ?? { kind: 'no-answer' };
  }
}

type Attempt<Response> =
  | { readonly kind: 'answer'; readonly response: Response }
  | { readonly kind: 'no-answer' }
  | { readonly kind: 'not-sent' };
