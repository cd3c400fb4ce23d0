import { apis, decodeResponse, FrameSplitter, Reader, readClientId, readRequestStart } from '@naru/kafka-protocol';
import { shareMethods } from '@naru/rpc';
import type { Connection, Runtime } from '@naru/runtime';
import { type Frame, FrameReader, frameKinds, preface } from '../../../packages/rpc/src/simulated/frames.ts';

/** The numbers of `shares.proto`, repeated so that the checkers do not depend on the product's table. */
export const ackTypes = {
  gap: 0,
  accept: 1,
  release: 2,
  reject: 3,
  renew: 4,
  unstarted: 5,
  lettered: 6,
  postpone: 7,
  isolate: 8,
} as const;

export interface Place {
  readonly topicId: string;
  readonly partition: number;
}

export interface Ack extends Place {
  readonly offset: number;
  readonly type: number;
  readonly delayMs: number | undefined;
}

export interface Acquired extends Place {
  readonly offset: number;
  readonly deliveryCount: number;
  readonly isExhausted: boolean;
  readonly failureCount: number | undefined;
}

/** Receives the responses to one request when the broker writes them. */
export interface Exchange {
  acknowledged(results: readonly (Place & { readonly errorCode: number })[]): void;
  delivered(records: readonly Acquired[]): void;
}

/** Observes one share session, in terms that are common to both protocols. */
export interface SessionObserver {
  /** Called when a request reaches the broker. */
  requested(acks: readonly Ack[]): Exchange;
  ended(): void;
}

export type OpenSession = (clientHost: string, memberId: string) => SessionObserver;

interface Decoder {
  received(bytes: Uint8Array): void;
  written(bytes: Uint8Array): void;
  closed(): void;
}

const bytesMax = 2 ** 26;

/** Returns a broker's runtime that decodes the share sessions of these hosts. It adds no event to the run. */
export function withShareWire(runtime: Runtime, hosts: readonly string[], open: OpenSession): Runtime {
  const { network } = runtime;
  const observe = (connection: Connection): Connection =>
    hosts.includes(connection.remote.host) ? observed(connection, open) : connection;
  return {
    ...runtime,
    network: {
      kind: network.kind,
      hostName: network.hostName,
      connect: (address, options) => network.connect(address, options),
      listen: (address, accept, options) => network.listen(address, (each) => accept(observe(each)), options),
    },
  };
}

function observed(connection: Connection, open: OpenSession): Connection {
  const openSession = (memberId: string): SessionObserver => open(connection.remote.host, memberId);
  let decoder: Decoder | undefined;
  const closing = (close: () => void): void => {
    decoder?.closed();
    close();
  };
  return {
    remote: connection.remote,
    get pendingBytes() {
      return connection.pendingBytes;
    },
    handle: (handler) =>
      connection.handle({
        borrowsData: handler.borrowsData ?? false,
        onData: (bytes) => {
          decoder ??= bytes[0] === preface[0] ? grpcDecoder(openSession) : kafkaDecoder(openSession);
          decoder.received(Buffer.from(bytes));
          handler.onData(bytes);
        },
        onDrain: () => handler.onDrain?.(),
        onClose: (error) => closing(() => handler.onClose(error)),
      }),
    write: (chunks) => {
      decoder?.written(Buffer.concat(chunks));
      return connection.write(chunks);
    },
    pause: () => connection.pause(),
    resume: () => connection.resume(),
    end: () => closing(() => connection.end()),
    destroy: () => closing(() => connection.destroy()),
  };
}

export function offsetsOf(range: { readonly firstOffset: number; readonly lastOffset: number }): number[] {
  return Array.from({ length: range.lastOffset - range.firstOffset + 1 }, (_, index) => range.firstOffset + index);
}

function acquiredIn(
  { topicId, partition }: Place,
  ranges: readonly {
    firstOffset: number;
    lastOffset: number;
    deliveryCount: number;
    isExhausted?: boolean;
    failureCount?: number | undefined;
  }[],
): Acquired[] {
  return ranges.flatMap(({ deliveryCount, isExhausted = false, failureCount, ...range }) =>
    offsetsOf(range).map((offset) => ({ topicId, partition, offset, deliveryCount, isExhausted, failureCount })),
  );
}

interface Stream {
  session?: SessionObserver;
  readonly exchanges: Map<number, Exchange>;
}

function grpcDecoder(open: (memberId: string) => SessionObserver): Decoder {
  const method = shareMethods.shareFetch;
  const streams = new Map<number, Stream>();
  const reader = (start: Uint8Array, onMessage: (stream: Stream, payload: Uint8Array) => void): FrameReader => {
    const onFrame = ({ kind, stream: id, payload }: Frame): void => {
      if (kind === frameKinds.open && Buffer.from(payload).includes(method.path))
        streams.set(id, { exchanges: new Map() });
      const stream = streams.get(id);
      if (stream !== undefined && kind === frameKinds.message) onMessage(stream, payload);
      if (kind === frameKinds.end || kind === frameKinds.close) stream?.session?.ended();
    };
    return new FrameReader(start, bytesMax, { onFrame, onTooLarge: () => {} });
  };
  const requests = reader(preface, (stream, payload) => {
    const { start, requestId, acknowledgements } = method.request.decode(payload);
    stream.session ??= open(start?.memberId ?? '');
    const acks = acknowledgements.flatMap(({ topicId, partition, ranges }) =>
      ranges.flatMap(({ type, delayMs, ...range }) =>
        offsetsOf(range).map((offset) => ({ topicId, partition, offset, type, delayMs })),
      ),
    );
    stream.exchanges.set(requestId, stream.session.requested(acks));
  });
  const responses = reader(new Uint8Array(), ({ session, exchanges }, payload) => {
    const { requestId, errorCode, isDelivery, partitions } = method.response.decode(payload);
    if (errorCode !== 0) session?.ended();
    else if (!isDelivery) exchanges.get(requestId)?.acknowledged(partitions);
    else exchanges.get(requestId)?.delivered(partitions.flatMap((each) => acquiredIn(each, each.acquired)));
  });
  return {
    received: (bytes) => requests.push(bytes),
    written: (bytes) => responses.push(bytes),
    closed: () => {
      for (const { session } of streams.values()) session?.ended();
    },
  };
}

function kafkaDecoder(open: (memberId: string) => SessionObserver): Decoder {
  const pending = new Map<number, (frame: Uint8Array) => void>();
  let session: SessionObserver | undefined;
  const onRequest = (frame: Uint8Array): void => {
    const reader = new Reader(frame);
    const { apiKey, apiVersion, correlationId } = readRequestStart(reader);
    const isFetch = apiKey === apis.shareFetch.key;
    if (!isFetch && apiKey !== apis.shareAcknowledge.key) return;
    readClientId(reader, true);
    const api = isFetch ? apis.shareFetch : apis.shareAcknowledge;
    const { memberId, shareSessionEpoch, topics } = api.request.decode(reader, apiVersion);
    if (session === undefined || shareSessionEpoch === 0) session = open(memberId ?? '');
    const acks = topics.flatMap(({ topicId, partitions }) =>
      partitions.flatMap(({ partitionIndex: partition, batches }) =>
        batches.flatMap(({ acknowledgeTypes: types, ...range }) =>
          offsetsOf(range).map((offset, index) => {
            return { topicId, partition, offset, type: (types[index] ?? types[0]) as number, delayMs: undefined };
          }),
        ),
      ),
    );
    const exchange = session.requested(acks);
    if (shareSessionEpoch === -1) session.ended();
    pending.set(correlationId, (response) => (isFetch ? fetched : acknowledged)(exchange, apiVersion, response));
  };
  return {
    received: splitting(onRequest),
    written: splitting((frame) => pending.get(new Reader(frame).int32())?.(frame)),
    closed: () => session?.ended(),
  };
}

function splitting(onFrame: (frame: Uint8Array) => void): (bytes: Uint8Array) => void {
  const frames = new FrameSplitter(bytesMax);
  return (bytes) => {
    frames.push(bytes);
    for (let frame = frames.next(); frame !== undefined; frame = frames.next()) onFrame(frame);
  };
}

function flattened<Result extends { readonly partitionIndex: number }>(
  topics: readonly { readonly topicId: string; readonly partitions: readonly Result[] }[],
): (Result & Place)[] {
  return topics.flatMap(({ topicId, partitions }) =>
    partitions.map((each) => ({ ...each, topicId, partition: each.partitionIndex })),
  );
}

function fetched(exchange: Exchange, version: number, frame: Uint8Array): void {
  const results = flattened(decodeResponse(apis.shareFetch, version, frame).response.responses);
  exchange.acknowledged(results.map((each) => ({ ...each, errorCode: each.acknowledgeErrorCode })));
  exchange.delivered(results.flatMap((each) => acquiredIn(each, each.acquiredRecords)));
}

function acknowledged(exchange: Exchange, version: number, frame: Uint8Array): void {
  exchange.acknowledged(flattened(decodeResponse(apis.shareAcknowledge, version, frame).response.responses));
}
