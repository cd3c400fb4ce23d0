import { createRequire } from 'node:module';
import { join } from 'node:path';
import { create, createFileRegistry, fromBinary } from '@bufbuild/protobuf';
import { FileDescriptorProtoSchema, FileDescriptorSetSchema } from '@bufbuild/protobuf/wkt';
import * as grpc from '@grpc/grpc-js';
import { loadSync, type ServiceDefinition } from '@grpc/proto-loader';
import { createNodeRuntime } from '@naru/runtime/node';
import { describe, expect, onTestFinished, test } from 'vitest';
import { unary } from '../binding.ts';
import { metadata } from '../contracts/transport-world.ts';
import { createRpcWith, type Transport } from '../create-rpc.ts';
import { brokerMethods } from '../definitions.ts';
import { withReflection } from './reflection.ts';

interface Response {
  readonly listServicesResponse?: { readonly service: readonly { readonly name: string }[] };
  readonly fileDescriptorResponse?: { readonly fileDescriptorProto: readonly Buffer[] };
  readonly errorResponse?: { readonly errorCode: number };
}

const protoFolder = join(createRequire(import.meta.url).resolve('@grpc/reflection'), '../../proto/grpc/reflection');

/** Sends one request to a new server. A `Buffer` is sent without encoding. */
async function reflect(transport: Transport, version: string, request: object): Promise<Response> {
  const services = withReflection([unary(brokerMethods.metadata, () => metadata('demo'))]);
  const server = await createRpcWith(transport, createNodeRuntime()).serve({ host: '127.0.0.1', port: 0 }, services);
  const options = { 'grpc.enable_http_proxy': 0 };
  const client = new grpc.Client(`127.0.0.1:${server.address.port}`, grpc.credentials.createInsecure(), options);
  onTestFinished(() => {
    client.close();
    return server.close();
  });
  const protocol = loadSync(join(protoFolder, version, 'reflection.proto'));
  const [method] = Object.values(protocol[`grpc.reflection.${version}.ServerReflection`] as ServiceDefinition);
  if (method === undefined) throw new Error('the reflection service has no method');
  const encode = (message: object): Buffer => (Buffer.isBuffer(message) ? message : method.requestSerialize(message));
  const call = client.makeBidiStreamRequest(method.path, encode, method.responseDeserialize);
  const [response] = await call.end(request).toArray();
  return response;
}

describe.each([
  ['grpc-js', 'v1'],
  ['built-in', 'v1alpha'],
] as const)('reflection on the %s transport, protocol %s', (transport, version) => {
  test('lists only the services of the port', async () => {
    const { listServicesResponse } = await reflect(transport, version, { listServices: '*' });
    expect(listServicesResponse?.service).toEqual([{ name: 'naru.broker.v1.Broker' }]);
  });

  test('returns descriptors that another protobuf implementation can link, including imports and maps', async () => {
    const response = await reflect(transport, version, { fileContainingSymbol: 'naru.broker.v1.Broker' });
    const files = response.fileDescriptorResponse?.fileDescriptorProto ?? [];
    const file = files.map((bytes) => fromBinary(FileDescriptorProtoSchema, bytes)).toReversed();
    const registry = createFileRegistry(create(FileDescriptorSetSchema, { file }));
    expect(registry.getService('naru.broker.v1.Broker')?.method.metadata?.input.field.allTopics).toMatchObject({
      jsonName: 'allTopics',
    });
    expect(registry.getMessage('naru.broker.v1.ClientQuotas')?.field.limits?.fieldKind).toBe('map');
  });

  test('reports an unknown symbol, and rejects a malformed request', async () => {
    const { errorResponse } = await reflect(transport, version, { fileContainingSymbol: 'naru.Unknown' });
    expect(errorResponse?.errorCode).toBe(grpc.status.NOT_FOUND);
    await expect(reflect(transport, version, Buffer.from([0xff]))).rejects.toMatchObject({
      code: grpc.status.INVALID_ARGUMENT,
    });
  });
});
