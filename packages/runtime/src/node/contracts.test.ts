import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe } from 'vitest';
import { CertificateAuthority } from '../certificates/index.ts';
import {
  connectionContract,
  diskContract,
  networkContract,
  objectStoreContract,
  storeContract,
  type TestIdentity,
  timersContract,
  type World,
  workersContract,
} from '../contracts/index.ts';
import type { TlsSettings } from '../tls.ts';
import { createNodeRuntime } from './index.ts';

const authorities = new Map<string, CertificateAuthority>();

function authority(name: string): CertificateAuthority {
  const known = authorities.get(name) ?? new CertificateAuthority(name);
  authorities.set(name, known);
  return known;
}

function tls({ name, hosts, ...by }: TestIdentity): TlsSettings {
  const authorities = authority(by.trusts).certificate;
  if (name === undefined) return { authorities };
  const subject = [
    ['O', 'Test'],
    ['CN', name],
  ] as const;
  return { ...authority(by.authority).issue({ subject, names: hosts }), authorities };
}

async function makeWorld(): Promise<World> {
  const directory = await mkdtemp(join(tmpdir(), 'naru-runtime-'));
  return {
    runtime: createNodeRuntime(),
    host: '127.0.0.1',
    directory,
    settle: (promise) => promise,
    pass: (durationMs) => new Promise((resolve) => setTimeout(resolve, durationMs)),
    tls,
    dispose: () => rm(directory, { recursive: true, force: true }),
  };
}

describe('the Node runtime', () => {
  diskContract(makeWorld);
  storeContract(makeWorld);
  objectStoreContract(makeWorld);
  networkContract(makeWorld);
  timersContract(makeWorld);
  workersContract(makeWorld);
});

/** All connections of this world use TLS. */
async function makeTlsWorld(): Promise<World> {
  const world = await makeWorld();
  const identity = { authority: 'ours', trusts: 'ours', name: 'node', hosts: [world.host, 'no-such-host.invalid'] };
  const options = { tls: () => settings };
  const settings = tls(identity);
  const { network } = world.runtime;
  return {
    ...world,
    runtime: {
      ...world.runtime,
      network: {
        ...network,
        listen: (address, onConnection) => network.listen(address, onConnection, options),
        connect: (address) => network.connect(address, options),
      },
    },
  };
}

describe('the Node runtime with TLS', () => {
  connectionContract(makeTlsWorld);
});
