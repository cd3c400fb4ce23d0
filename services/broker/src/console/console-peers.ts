import { HttpError, type HttpRequest, type HttpResponse, type Method, nobody, readJson } from '@naru/http';
import { type access, consoleMethods, type RpcChannel, RpcError } from '@naru/rpc';
import { sleep } from '@naru/runtime';
import type { Broker } from '../broker.ts';
import { addressOf } from '../metadata/endpoint.ts';
import { findIds } from '../observability/find-ids.ts';

const timeoutMs = { connect: 2_000, changes: 1_000, find: 15_000, relay: 90_000 };
/** A coordinator that is loading, or a broker that is restarting, is asked again for this time. */
const retry = { forMs: 5_000, pauseMs: 250 };
/** A relayed request is authenticated by its cookie, so no password is passed on. */
const relayedHeaders = ['host', 'cookie', 'x-csrf-token', 'content-type', 'content-length', 'transfer-encoding'];

/** Calls the consoles of the other brokers. */
export class ConsolePeers {
  readonly #broker: Broker;
  readonly #listener: string;
  readonly #channels = new Map<number, Promise<RpcChannel | undefined>>();
  #isClosed = false;

  constructor(broker: Broker, interBrokerListener: string) {
    this.#broker = broker;
    this.#listener = interBrokerListener;
  }

  /** Returns undefined if the broker is not available, and cannot have made a change. */
  async relay(id: number, request: HttpRequest): Promise<HttpResponse | undefined> {
    const { method, path, query, peer, signal } = request;
    const channel = await this.#channelTo(id);
    if (channel === undefined) return undefined;
    const given = relayedHeaders.filter((name) => name in request.headers);
    const headers = Object.fromEntries(given.map((name) => [name, String(request.headers[name])]));
    const message = { method, path, query: String(query), headers, body: await request.bytes(), ...peer };
    try {
      return await channel.call(consoleMethods.relayHttp, message, { timeoutMs: timeoutMs.relay, signal });
    } catch (error) {
      if (!(error instanceof RpcError || signal.aborted)) throw error;
      if (method === 'GET') return undefined;
      throw new HttpError(503, `broker ${id}, which has this session, did not respond; it may have made the change`);
    }
  }

  /** The changes that were made through the other brokers that respond. */
  async changes(): Promise<access.UserChange[]> {
    const others = [...this.#broker.publisher.image.brokers.keys()].filter((id) => id !== this.#broker.id);
    const lists = others.map(async (id) => {
      const call = (await this.#channelTo(id))?.call(consoleMethods.listChanges, {}, { timeoutMs: timeoutMs.changes });
      return (await call?.catch(() => undefined))?.changes ?? [];
    });
    return (await Promise.all(lists)).flat();
  }

  /** The matches of each broker. */
  async findIds(request: access.FindIdsRequest): Promise<access.FindIdsResponse[]> {
    const { publisher, consoleParts, internalRuntime: runtime } = this.#broker;
    const ask = async (id: number): Promise<access.FindIdsResponse> => {
      if (id === this.#broker.id) return findIds(consoleParts.ids, consoleParts.authorizer, request);
      const channel = await this.#channelTo(id);
      if (channel === undefined) throw new RpcError('unavailable', `broker ${id} does not respond`);
      return channel.call(consoleMethods.findIds, request, { timeoutMs: timeoutMs.find });
    };
    for (const endMs = runtime.clock.monotonicMs() + retry.forMs; ; await sleep(runtime.timers, retry.pauseMs)) {
      const asked = Array.from(publisher.image.brokers.keys(), ask);
      await Promise.allSettled(asked);
      try {
        return await Promise.all(asked);
      } catch (error) {
        if (!(error instanceof RpcError)) throw error;
        if (this.#isClosed || runtime.clock.monotonicMs() >= endMs) throw new HttpError(503, error.message);
      }
    }
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.all(Array.from(this.#channels.values(), async (channel) => (await channel)?.close()));
  }

  async #channelTo(id: number): Promise<RpcChannel | undefined> {
    const { publisher, consoleParts } = this.#broker;
    const known = this.#channels.get(id);
    const channel = await known;
    const peer = publisher.image.brokers.get(id);
    const address = peer && addressOf(peer, this.#listener);
    if (address === undefined || this.#isClosed) return undefined;
    if (channel?.closed !== false && this.#channels.get(id) === known) {
      this.#channels.set(
        id,
        consoleParts.rpc.connect(address, { timeoutMs: timeoutMs.connect }).catch(() => undefined),
      );
    }
    return this.#channels.get(id);
  }
}

/** Serves a request that `ConsolePeers.relay` has sent. */
export async function serveRelayed(
  { method, path, query, headers, body, host, isEncrypted }: access.RelayHttpRequest,
  handle: (request: HttpRequest) => Promise<HttpResponse>,
): Promise<access.RelayHttpResponse> {
  const copy = Buffer.from(body);
  const bytes = async (): Promise<Buffer> => copy;
  const response = await handle({
    method: method as Method,
    path,
    params: {},
    query: new URLSearchParams(query),
    headers,
    peer: { host, isEncrypted },
    // Every route of the console has a time limit of its own.
    signal: new AbortController().signal,
    user: nobody,
    mayReadNames: () => false,
    json: () => readJson({ headers, bytes }),
    bytes,
    audit: () => {},
  }).catch((error: unknown): HttpResponse => {
    if (!(error instanceof HttpError)) throw error;
    return { status: error.status, headers: error.headers, body: `${error.message}\n` };
  });
  return { status: response.status ?? 200, headers: { ...response.headers }, body: Buffer.from(response.body) };
}
