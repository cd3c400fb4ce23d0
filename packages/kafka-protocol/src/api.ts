import { EncodedElements } from './encoder.ts';
import { limits } from './limits.ts';
import { type ListEncoder, Message } from './message.ts';
import { ProtocolError } from './protocol-error.ts';
import { Reader } from './reader.ts';
import type { Decoded, Encodable, Fields } from './schema.ts';
import { includesVersion, parseVersions, type VersionRange, type Versions } from './versions.ts';
import { Writer } from './writer.ts';

/** One of Kafka's APIs: a request and its response. */
export interface Api<Request extends Fields = Fields, Response extends Fields = Fields> {
  readonly key: number;
  readonly name: string;
  /** Versions that can be encoded and decoded. A broker may serve fewer. */
  readonly versions: VersionRange;
  readonly flexible: VersionRange;
  readonly request: Message<Request>;
  readonly response: Message<Response>;
}

export type RequestOf<A> = A extends Api<infer Request, Fields> ? Decoded<Request> : never;
export type ResponseOf<A> = A extends Api<Fields, infer Response> ? Encodable<Response> : never;

/**
 * Declares an API. `flexible`: the versions with compact lengths and tagged fields (KIP-482), both in the header and in
 * the bodies.
 */
export function defineApi<const Request extends Fields, const Response extends Fields>(declaration: {
  readonly key: number;
  readonly name: string;
  readonly versions: Versions;
  readonly flexible: Versions | 'none';
  readonly request: Request;
  readonly response: Response;
}): Api<Request, Response> {
  const flexible = parseVersions(declaration.flexible);
  return {
    key: declaration.key,
    name: declaration.name,
    versions: parseVersions(declaration.versions),
    flexible,
    request: new Message(declaration.request, flexible),
    response: new Message(declaration.response, flexible),
  };
}

/** The part of the request header that is the same in all APIs and versions. */
export interface RequestStart {
  readonly apiKey: number;
  readonly apiVersion: number;
  readonly correlationId: number;
}

export function readRequestStart(reader: Reader): RequestStart {
  return { apiKey: reader.int16(), apiVersion: reader.int16(), correlationId: reader.int32() };
}

/**
 * Reads the rest of the request header: version 1, or version 2 in flexible versions. The client id is never compact.
 */
export function readClientId(reader: Reader, isFlexible: boolean): string | null {
  const clientId = reader.string(reader.int16());
  if (isFlexible) skipTags(reader);
  return clientId;
}

const apiVersionsKey = 18;

/**
 * The response to ApiVersions always has a header of version 0, so that a client can read it before it knows the
 * broker's versions.
 */
export function hasFlexibleResponseHeader(api: Api, version: number): boolean {
  return api.key !== apiVersionsKey && includesVersion(api.flexible, version);
}

const shared = new Writer();

/** Encodes a response with its length prefix, as chunks to be written in sequence. Throws `ProtocolError`. */
export function encodeResponse<Response extends Fields>(
  api: Api<Fields, Response>,
  version: number,
  correlationId: number,
  response: Encodable<Response>,
): Uint8Array[] {
  return framed((writer) => {
    writer.int32(correlationId);
    if (hasFlexibleResponseHeader(api as unknown as Api, version)) writer.unsignedVarint(0);
    api.response.encode(writer, version, response);
  });
}

const stepBytes = 65_536;

/**
 * Like `encodeResponse`, but yields after every 64 KiB of the response's arrays, so that the caller can continue in
 * another turn of the event loop.
 */
export function* encodeResponseInSteps<Response extends Fields>(
  api: Api<Fields, Response>,
  version: number,
  correlationId: number,
  response: Encodable<Response>,
): Generator<void, Uint8Array[]> {
  const fields = yield* withEncodedLists(api.response.lists(version), response as Struct);
  return encodeResponse(api, version, correlationId, fields as Encodable<Response>);
}

type Struct = Readonly<Record<string, unknown>>;

/** An element with a longer list of its own is also encoded in steps. */
const innerElementsMax = 1_000;

function* withEncodedLists(lists: readonly ListEncoder[], struct: Struct): Generator<void, Struct> {
  let fields = struct;
  for (const { name, encode, inner } of lists) {
    if (!Array.isArray(struct[name])) continue;
    let elements = struct[name] as Struct[];
    for (let i = 0; i < elements.length; i++) {
      const element = elements[i] as Struct;
      if (!inner.some((list) => (element[list.name] as unknown[])?.length > innerElementsMax)) continue;
      elements = elements.with(i, yield* withEncodedLists(inner, element));
      yield;
    }
    if (elements.length < 2 && elements === struct[name]) continue;
    const chunks: Uint8Array[] = [];
    for (let next = 0; next < elements.length; ) {
      if (next > 0) yield;
      try {
        while (next < elements.length && shared.size < stepBytes) encode(shared, elements[next++]);
        for (const chunk of shared.finish()) chunks.push(chunk);
      } finally {
        shared.discard();
      }
    }
    fields = { ...fields, [name]: new EncodedElements(elements.length, chunks) };
  }
  return fields;
}

/** Encodes a request with its length prefix, as a client sends it. */
export function encodeRequest<Request extends Fields>(
  api: Api<Request, Fields>,
  version: number,
  correlationId: number,
  clientId: string | null,
  request: Encodable<Request>,
): Uint8Array[] {
  return framed((writer) => {
    writer.int16(api.key);
    writer.int16(version);
    writer.int32(correlationId);
    writer.string(clientId, false);
    if (includesVersion(api.flexible, version)) writer.unsignedVarint(0);
    api.request.encode(writer, version, request);
  });
}

/** Decodes a response without its length prefix, as a client receives it. Throws `ProtocolError`. */
export function decodeResponse<Response extends Fields>(
  api: Api<Fields, Response>,
  version: number,
  frame: Uint8Array,
): { readonly correlationId: number; readonly response: Decoded<Response> } {
  const reader = new Reader(frame, 0, limits.responseElementsMax);
  const correlationId = reader.int32();
  if (hasFlexibleResponseHeader(api as unknown as Api, version)) skipTags(reader);
  const response = api.response.decode(reader, version);
  reader.finish();
  return { correlationId, response };
}

function framed(write: (writer: Writer) => void): Uint8Array[] {
  try {
    shared.int32(0);
    write(shared);
    return shared.finishFrame();
  } catch (error) {
    shared.discard();
    throw error;
  }
}

function skipTags(reader: Reader): void {
  const count = reader.unsignedVarint();
  if (count > reader.remaining) throw new ProtocolError('truncated', `${count} tagged fields in the header`);
  for (let i = 0; i < count; i++) {
    reader.unsignedVarint();
    reader.skip(reader.unsignedVarint());
  }
}
