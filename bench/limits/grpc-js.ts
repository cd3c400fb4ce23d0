/**
 * Compares the CPU time of the two gRPC transports, with the client and the server in this process. It shows why
 * records use the built-in transport. Run: node bench/limits/grpc-js.ts
 */
import { brokerMethods, createRpcWith, stream, type Transport } from '@naru/rpc';
import { createNodeRuntime } from '@naru/runtime/node';

const workloads = [
  { name: '128 KiB messages, 16 in flight', bytes: 131_072, inFlight: 16, count: 4_000 },
  { name: '64 B messages, 64 in flight', bytes: 64, inFlight: 64, count: 40_000 },
  { name: '64 B messages, one at a time', bytes: 64, inFlight: 1, count: 5_000 },
];

/** Returns the microseconds of CPU time per request and response. */
async function measure(transport: Transport, { bytes, inFlight, count }: (typeof workloads)[number]): Promise<number> {
  const rpc = createRpcWith(transport, createNodeRuntime());
  const server = await rpc.serve({ host: '127.0.0.1', port: 0 }, [
    stream(brokerMethods.produce, (produce) =>
      produce.handle({
        borrowsMessages: true,
        onMessage: ({ correlationId }) => produce.send({ correlationId, partitions: [], requestBytesMax: undefined }),
        onClose: () => {},
      }),
    ),
  ]);
  const channel = await rpc.connect(server.address);
  const produce = channel.open(brokerMethods.produce);
  const partitions = [{ topic: 'bench', topicId: '', partition: 0, records: Buffer.alloc(bytes, 7) }];
  const send = (correlationId: number): void => {
    if (correlationId <= count) produce.send({ correlationId, acks: 1, timeoutMs: 0, transactionalId: '', partitions });
  };
  const before = process.cpuUsage();
  await new Promise<void>((resolve, reject) => {
    produce.handle({
      onMessage: ({ correlationId }) => (correlationId === count ? resolve() : send(correlationId + inFlight)),
      onClose: reject,
    });
    for (let id = 1; id <= inFlight; id += 1) send(id);
  });
  const { user, system } = process.cpuUsage(before);
  await channel.close();
  await server.close();
  return (user + system) / count;
}

const rows: Record<string, Record<string, string>> = {};
for (const workload of workloads) {
  for (const transport of ['built-in', 'grpc-js'] as const) {
    // The first run warms up the compiler.
    await measure(transport, workload);
    const microseconds = await measure(transport, workload);
    rows[workload.name] = { ...rows[workload.name], [transport]: `${microseconds.toFixed(0)} µs` };
  }
}
console.table(rows);
