import type { Network, Runtime } from '@naru/runtime';
import { CertificateAuthority } from '@naru/runtime/certificates';
import { createStepwiseRuntime } from '../contracts/stepwise-runtime.ts';
import { transportContract } from '../contracts/transport-contract.ts';
import type { Transport } from '../create-rpc.ts';

const authority = new CertificateAuthority();
const identity = authority.issue({ subject: [['CN', 'node']], names: ['127.0.0.1'] });
const settings = { ...identity, authorities: authority.certificate, clientCertificate: 'required' } as const;
const options = { tls: () => settings };

function tlsRuntime(): Runtime {
  const runtime = createStepwiseRuntime();
  const network: Network = {
    ...runtime.network,
    listen: (address, onConnection) => runtime.network.listen(address, onConnection, options),
    connect: (address, { timeoutMs } = {}) => runtime.network.connect(address, { timeoutMs, ...options }),
  };
  return { ...runtime, network };
}

function contract(name: string, client: Transport, server: Transport, createRuntime: () => Runtime): void {
  transportContract(name, async () => ({
    server: createRuntime(),
    client: createRuntime(),
    transports: { client, server },
    address: { host: '127.0.0.1', port: 0 },
    run: (task) => task(),
    close: async () => {},
  }));
}

contract('gRPC on sockets', 'built-in', 'built-in', createStepwiseRuntime);
contract('gRPC over TLS', 'built-in', 'built-in', tlsRuntime);
contract('grpc-js on sockets', 'grpc-js', 'grpc-js', createStepwiseRuntime);
contract('grpc-js over TLS', 'grpc-js', 'grpc-js', tlsRuntime);
// These pairs occur during a rolling upgrade, and between the command line and a coordinator.
contract('a grpc-js client and a built-in server', 'grpc-js', 'built-in', createStepwiseRuntime);
contract('a built-in client and a grpc-js server', 'built-in', 'grpc-js', createStepwiseRuntime);
