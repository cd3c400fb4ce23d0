import type { Network } from '../network.ts';
import type { Runtime } from '../runtime.ts';
import { budgetedDisk } from './budgeted-disk.ts';
import { DescriptorBudget } from './descriptor-budget.ts';

/** Wraps a runtime so that its files and accepted connections stay within `limit` file descriptors. */
export function withDescriptorBudget(
  runtime: Runtime,
  limit: number,
): Runtime & { readonly descriptors: DescriptorBudget } {
  const descriptors = new DescriptorBudget(limit, runtime);
  const { network } = runtime;
  const budgeted: Network = {
    kind: network.kind,
    hostName: network.hostName,
    listen: (address, onConnection, options) =>
      network.listen(address, onConnection, { ...options, admit: descriptors.listeners.addPort() }),
    connect: (address, options) => network.connect(address, options),
  };
  return { ...runtime, descriptors, network: budgeted, disk: budgetedDisk(runtime.disk, descriptors.files) };
}
