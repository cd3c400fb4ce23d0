// Sends generated requests in either protocol, to Naru or to Kafka.
import { connect } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Encodable, Fields } from '@naru/kafka-protocol';
import { createRpc, type RpcChannel } from '@naru/rpc';
import { createNodeRuntime } from '@naru/runtime/node';
import { Line, orThrow, Retriable } from '../../tests/harness/aged/wire.ts';
import { SweepClient } from '../requests/client.ts';
import { RequestGenerator, type Values } from '../requests/generator.ts';
import { commonValues, recipesOf } from '../requests/recipes.ts';
import { listsOf, type ServedApi, servedApis } from '../requests/served-apis.ts';

/** The list whose length is the size of a request, by its last name, and that length. */
export type Length = readonly [list: RegExp, length: number];

export const listOf = (api: ServedApi, list: RegExp): string | undefined =>
  listsOf(api.fields).find((path) => list.test(path.slice(path.lastIndexOf('.') + 1)));

export class ApiClient implements AsyncDisposable {
  readonly topicIds = new Map<string, string>();
  readonly #addresses: { host: string; port: number }[];
  readonly #lines: Line[];
  readonly #channels: Promise<RpcChannel>[] = [];
  /** The broker that has last served each API. */
  readonly #served = new Map<ServedApi, number>();

  constructor(bootstrapServers: string) {
    const urls = bootstrapServers.split(',').map((server) => new URL(`tcp://${server}`));
    this.#addresses = urls.map(({ hostname, port }) => ({ host: hostname, port: Number(port) }));
    this.#lines = this.#addresses.map((address) => new Line(connect(address)));
  }

  requestOf(api: ServedApi, values: Values, length?: Length): object {
    const all = { ...commonValues, ...recipesOf(api.name)[0]?.values, ...values };
    const shape = { list: length && listOf(api, length[0]), lengthMax: length?.[1] };
    return new RequestGenerator(api, all, shape, this.topicIds).request(length?.[1]);
  }

  /** Creates state through Kafka's protocol, in the newest version that has the list. */
  readonly call = <Response = Values>(name: string, values: Values = {}, length?: Length): Promise<Response> => {
    const api = servedApis.find(
      (one) => one.name === name && one.protocol === 'Kafka' && (!length || listOf(one, length[0])),
    ) as ServedApi;
    return this.send(api, this.requestOf(api, values, length)) as Promise<Response>;
  };

  /** Asks the brokers in turn after a retriable error, which finds leaders and coordinators. */
  async send(api: ServedApi, request: object, expected: readonly string[] | 'any' = []): Promise<unknown> {
    for (let attempt = 1; ; attempt++) {
      const broker = this.#served.get(api) ?? 0;
      try {
        return orThrow(await this.#sendTo(broker, api, request));
      } catch (cause) {
        if (expected === 'any' || expected.includes((cause as Error).message)) return undefined;
        if (!(cause instanceof Retriable) || attempt === 300) throw new Error(`${api.name} failed`, { cause });
        this.#served.set(api, (broker + 1) % this.#addresses.length);
        if (attempt % this.#addresses.length === 0) await sleep(attempt);
      }
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const { socket } of this.#lines) socket.destroy();
    for (const channel of await Promise.all(this.#channels)) channel?.close();
  }

  async #sendTo(broker: number, api: ServedApi, request: object): Promise<unknown> {
    const address = this.#addresses[broker] as { host: string; port: number };
    if (api.protocol === 'gRPC') {
      this.#channels[broker] ??= createRpc(createNodeRuntime()).connect(address, { timeoutMs: 30_000 });
      return new SweepClient(await this.#channels[broker]).send(api, request);
    }
    if (this.#lines[broker]?.socket.destroyed) this.#lines[broker] = new Line(connect(address));
    return (this.#lines[broker] as Line).send(api.api, api.version, request as Encodable<Fields>);
  }
}
