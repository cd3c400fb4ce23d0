import { describe } from 'vitest';
import {
  diskContract,
  networkContract,
  objectStoreContract,
  storeContract,
  timersContract,
  type World,
  workersContract,
} from '../contracts/index.ts';
import { simulatedCertificate } from './certificates.ts';
import { createSimulation } from './simulation.ts';

let seed = 0;

async function makeWorld(): Promise<World> {
  const simulation = createSimulation({ seed: seed++ });
  const node = simulation.addNode('node');
  await simulation.complete(node.runtime.disk.makeDirectory('/data'));
  return {
    runtime: node.runtime,
    host: 'node',
    directory: '/data',
    settle: (promise) => simulation.complete(promise),
    pass: (durationMs) => simulation.runFor(durationMs),
    tls: ({ authority, trusts, name, hosts: names = [] }) => ({
      authorities: trusts,
      ...(name && { certificate: simulatedCertificate({ subject: `CN=${name},O=Test`, names, authority }) }),
    }),
    dispose: async () => node.crash(),
  };
}

describe('the simulated runtime', () => {
  diskContract(makeWorld);
  storeContract(makeWorld);
  objectStoreContract(makeWorld);
  networkContract(makeWorld);
  timersContract(makeWorld);
  workersContract(makeWorld);
});
