import { EventEmitter } from 'node:events';
import type * as ProtoLoader from '@grpc/proto-loader';
import type * as Reflection from '@grpc/reflection';
import { stream } from '../binding.ts';
import { descriptorSet } from '../generated/descriptors.ts';
import type { Codec } from '../method.ts';
import type { RpcStream, ServiceBinding } from '../rpc.ts';
import { RpcError } from '../status.ts';
import { describe } from '../stream/message-stream.ts';
import { type Grpc, load } from './library.ts';

const paths = ['v1', 'v1alpha'].map((version) => `/grpc.reflection.${version}.ServerReflection/ServerReflectionInfo`);

const bytesCodec: Codec<Uint8Array> = { encode: (bytes) => [bytes], decode: (bytes) => bytes };

interface ReflectionMethod {
  readonly definition: Grpc.MethodDefinition<unknown, unknown>;
  readonly handler: (call: ReflectionCall) => void;
}

/** The part of a grpc-js call that the handlers of `@grpc/reflection` use. */
interface ReflectionCall extends EventEmitter {
  write(response: unknown): void;
  end(): void;
}

/**
 * Adds gRPC server reflection for `services`, on any transport. The libraries and the schema are loaded when the first
 * reflection request arrives.
 */
export function withReflection(services: readonly ServiceBinding[]): readonly ServiceBinding[] {
  let methods: ReadonlyMap<string, ReflectionMethod> | undefined;
  const reflection = paths.map((path) =>
    stream({ kind: 'stream', path, request: bytesCodec, response: bytesCodec }, (requests) => {
      methods ??= loadReflection(services);
      serve(methods.get(path) as ReflectionMethod, requests);
    }),
  );
  return [...services, ...reflection];
}

function loadReflection(services: readonly ServiceBinding[]): ReadonlyMap<string, ReflectionMethod> {
  const { ReflectionService } = load<typeof Reflection>('@grpc/reflection');
  const names = services.map(({ path }) => path.slice(1, path.lastIndexOf('/')));
  const methods = new Map<string, ReflectionMethod>();
  new ReflectionService(loadSchema(), { services: names }).addToServer({
    addService: (service, implementation) => {
      for (const [name, definition] of Object.entries(service)) {
        methods.set(definition.path, { definition, handler: implementation[name] as ReflectionMethod['handler'] });
      }
    },
  });
  return methods;
}

/**
 * Passes the file descriptors on exactly as buf compiled them. `loadFileDescriptorSetFromBuffer` would rebuild them
 * without imports and JSON names, and with map fields that grpcurl rejects.
 */
function loadSchema(): ProtoLoader.PackageDefinition {
  const { fromJSON } = load<typeof ProtoLoader>('@grpc/proto-loader');
  const fields = { file: { id: 1, rule: 'repeated', type: 'bytes' } };
  const { FileDescriptorSet } = fromJSON({ nested: { FileDescriptorSet: { fields } } });
  const set = FileDescriptorSet as ProtoLoader.MessageTypeDefinition<object, { file: Buffer[] }>;
  return { schema: { ...set, fileDescriptorProtos: set.deserialize(Buffer.from(descriptorSet, 'base64')).file } };
}

function serve({ definition, handler }: ReflectionMethod, requests: RpcStream<Uint8Array, Uint8Array>): void {
  const call = Object.assign(new EventEmitter(), {
    write: (response: unknown) => {
      // A small request can have a large response, so a client that does not read must not send more.
      if (!requests.send(definition.responseSerialize(response))) requests.pause();
    },
    end: () => requests.end(),
  });
  handler(call);
  requests.handle({
    onMessage: (bytes) => call.emit('data', decode(definition, bytes)),
    onDrain: () => requests.resume(),
    onEnd: () => call.emit('end'),
    onClose: () => {},
  });
}

function decode({ requestDeserialize }: ReflectionMethod['definition'], bytes: Uint8Array): unknown {
  try {
    return requestDeserialize(Buffer.from(bytes));
  } catch (cause) {
    throw new RpcError('invalid-argument', `malformed message: ${describe(cause)}`, { cause });
  }
}
