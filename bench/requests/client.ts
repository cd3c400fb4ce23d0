import { connect } from 'node:net';
import { apis, type Encodable, type Fields } from '@naru/kafka-protocol';
import type { RpcChannel, StreamMethod, UnaryMethod } from '@naru/rpc';
import { Line, orThrow, patienceMs, Retriable, retry } from '../../tests/harness/aged/wire.ts';
import { RequestGenerator, type Shape, type Values } from './generator.ts';
import { type Call, commonValues, recipesOf } from './recipes.ts';
import { type ServedApi, servedApis } from './served-apis.ts';

/** Sends generated requests to one broker. */
export class SweepClient {
  readonly topicIds = new Map<string, string>();
  readonly #channel: RpcChannel;

  constructor(channel: RpcChannel) {
    this.#channel = channel;
  }

  requestOf(api: ServedApi, values: Values, shape: Shape): object {
    return new RequestGenerator(api, values, shape, this.topicIds).request();
  }

  readonly call: Call = <Response>(name: string, values: Values = {}, shape: Shape = {}) => {
    const api = servedApis.find((one) => one.name === name) as ServedApi;
    const request = this.requestOf(api, { ...commonValues, ...recipesOf(name)[0]?.values, ...values }, shape);
    return retry(async () => orThrow((await this.send(api, request)) as Response)).catch((cause) => {
      throw new Error(`${name} failed`, { cause });
    });
  };

  async send(api: ServedApi, request: object): Promise<unknown> {
    if (api.protocol === 'gRPC') {
      if (api.method.kind === 'stream') return this.#askStream(api.method as StreamMethod<unknown, unknown>, request);
      return this.#channel.call(api.method as UnaryMethod<unknown, unknown>, request, { timeoutMs: patienceMs });
    }
    const line = new Line(connect(this.#channel.remote));
    try {
      if (!('shareSessionEpoch' in request)) return await line.send(api.api, api.version, request as Encodable<Fields>);
      // The request that opens a share session cannot acknowledge.
      await line.send(apis.shareFetch, 2, { ...request, topics: [], forgottenTopics: [] } as never);
      return await line.send(api.api, api.version, { ...request, shareSessionEpoch: 1 });
    } finally {
      line.socket.destroy();
    }
  }

  async #askStream(method: StreamMethod<unknown, unknown>, request: object): Promise<unknown> {
    const stream = this.#channel.open(method);
    const { promise, resolve, reject } = Promise.withResolvers();
    const timer = setTimeout(() => reject(new Retriable('no response')), 60_000);
    stream.handle({ onMessage: resolve, onClose: reject });
    stream.send(request);
    return promise.finally(() => {
      clearTimeout(timer);
      stream.fail();
    });
  }
}
