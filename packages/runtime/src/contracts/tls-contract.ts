import { expect } from 'vitest';
import { sleep } from '../clock.ts';
import type { Connection, Listener, NetworkErrorCode } from '../network.ts';
import type { TlsSettings } from '../tls.ts';
import { inWorld } from './in-world.ts';
import type { MakeWorld, World } from './world.ts';

/** A listener that responds to every question with the subject and the names in the client's certificate. */
class Endpoint {
  readonly listener: Listener;
  readonly handshakes: string[];

  private constructor(listener: Listener, handshakes: string[]) {
    this.listener = listener;
    this.handshakes = handshakes;
  }

  static async open(
    world: World,
    settings: () => TlsSettings,
    { admits = true, allowsPlaintext = false, waits = false } = {},
  ): Promise<Endpoint> {
    const handshakes: string[] = [];
    const accept = (connection: Connection): void => {
      const onData = (bytes: Uint8Array): void => {
        // A question can arrive in several parts.
        if (!Buffer.from(bytes).includes('?')) return;
        connection.write([Buffer.from(connection.peer === undefined ? 'unknown' : JSON.stringify(connection.peer))]);
      };
      connection.handle({ onData, onClose: () => {} });
    };
    const end = admits ? (error?: Error) => void handshakes.push(error?.message ?? 'done') : undefined;
    const onHandshake = () => (waits ? sleep(world.runtime.timers, 20).then(() => end) : end);
    const options = { tls: settings, allowsPlaintext, onHandshake };
    const listener = await world.settle(world.runtime.network.listen({ host: world.host, port: 0 }, accept, options));
    return new Endpoint(listener, handshakes);
  }

  /** Returns the response to a message, or the reason why there was no response. */
  async ask(world: World, tls: TlsSettings | undefined): Promise<string> {
    const { network } = world.runtime;
    const options = { timeoutMs: 2_000, ...(tls && { tls: () => tls }) };
    const outcome = await world.settle(
      network.connect(this.listener.address, options).catch((error: { code: NetworkErrorCode }) => error.code),
    );
    if (typeof outcome === 'string') return outcome;
    let response = '';
    outcome.handle({
      onData: (bytes) => {
        response += Buffer.from(bytes).toString();
      },
      onClose: () => {
        response ||= 'closed';
      },
    });
    outcome.write([Buffer.from('who am I?')]);
    for (let step = 0; step < 1_000 && response === ''; step++) await world.pass(2);
    outcome.destroy();
    return response;
  }
}

const unnamed = { authority: 'ours', trusts: 'ours' };
const alice = { ...unnamed, name: 'alice', hosts: ['alice.example', '10.0.0.1'] };
const aliceAsSeen = JSON.stringify({ subject: 'CN=alice,O=Test', names: ['alice.example', '10.0.0.1'] });

/** The behaviour of TLS: how peers are identified, and which peers are rejected. */
export function tlsContract(make: MakeWorld): void {
  certificateContract(make);
  refusalContract(make);
}

function certificateContract(make: MakeWorld): void {
  const test = inWorld(make);
  const server = (world: World): TlsSettings => world.tls({ ...unnamed, name: 'server', hosts: [world.host] });

  test('the certificate of a client is known where it is requested', async (world) => {
    const settings = server(world);
    const none = await Endpoint.open(world, () => settings);
    const requested = { ...settings, clientCertificate: 'requested' } as const;
    const endpoint = await Endpoint.open(world, () => requested);
    expect(await none.ask(world, world.tls(alice))).toBe('unknown');
    expect(await endpoint.ask(world, world.tls(alice))).toBe(aliceAsSeen);
    expect(await endpoint.ask(world, world.tls(unnamed))).toBe('unknown');
    expect(endpoint.handshakes).toEqual(['done', 'done']);
    await world.settle(Promise.all([none.listener.close(), endpoint.listener.close()]));
  });

  test('the client identifies the server', async (world) => {
    const settings = server(world);
    const endpoint = await Endpoint.open(world, () => settings);
    const tls = (): TlsSettings => world.tls(unnamed);
    const connection = await world.settle(world.runtime.network.connect(endpoint.listener.address, { tls }));
    expect(connection.peer).toEqual({ subject: 'CN=server,O=Test', names: [world.host] });
    connection.destroy();
    await world.settle(endpoint.listener.close());
  });

  test('new connections use the renewed certificate, and existing connections continue', async (world) => {
    let settings = server(world);
    const endpoint = await Endpoint.open(world, () => settings);
    const old = await world.settle(
      world.runtime.network.connect(endpoint.listener.address, { tls: () => world.tls(unnamed) }),
    );
    settings = world.tls({ authority: 'new', trusts: 'new', name: 'server', hosts: [world.host] });
    expect(await endpoint.ask(world, world.tls(unnamed))).toBe('tls');
    expect(await endpoint.ask(world, world.tls({ ...unnamed, trusts: 'new' }))).toBe('unknown');
    let response = '';
    old.handle({ onData: (bytes) => (response += Buffer.from(bytes)), onClose: () => {} });
    old.write([Buffer.from('still there?')]);
    for (let step = 0; step < 1_000 && response === ''; step++) await world.pass(2);
    expect(response).toBe('unknown');
    old.destroy();
    await world.settle(endpoint.listener.close());
  });
}

function refusalContract(make: MakeWorld): void {
  const test = inWorld(make);

  test('a client rejects a certificate from an unknown CA or for another name, unless configured otherwise', async (world) => {
    const foreign = world.tls({ ...alice, authority: 'foreign', hosts: [world.host] });
    const other = world.tls(alice);
    const client = world.tls(unnamed);
    for (const settings of [foreign, other]) {
      const endpoint = await Endpoint.open(world, () => settings);
      expect(await endpoint.ask(world, client)).toBe('tls');
      const isForeign = settings === foreign;
      expect(await endpoint.ask(world, { ...client, checksName: false })).toBe(isForeign ? 'tls' : 'unknown');
      await world.settle(endpoint.listener.close());
    }
  });

  test('a listener turns away clients without, or with a foreign certificate, and those without TLS', async (world) => {
    const identity = world.tls({ ...alice, hosts: [world.host] });
    const settings = { ...identity, clientCertificate: 'required' } as const;
    const endpoint = await Endpoint.open(world, () => settings);
    expect(await endpoint.ask(world, world.tls(alice))).toBe(aliceAsSeen);
    const refused = [world.tls(unnamed), world.tls({ ...alice, authority: 'foreign' }), undefined];
    for (const client of refused) expect(['tls', 'closed']).toContain(await endpoint.ask(world, client));
    expect(endpoint.handshakes).toHaveLength(4);
    expect(endpoint.handshakes.filter((text) => text !== 'done')).toHaveLength(3);
    await world.settle(endpoint.listener.close());
  });

  test('a listener that allows both serves clients without TLS, and the others as before', async (world) => {
    const identity = world.tls({ ...alice, hosts: [world.host] });
    const settings = { ...identity, clientCertificate: 'required' } as const;
    const endpoint = await Endpoint.open(world, () => settings, { allowsPlaintext: true });
    expect(await endpoint.ask(world, undefined)).toBe('unknown');
    expect(await endpoint.ask(world, world.tls(alice))).toBe(aliceAsSeen);
    expect(['tls', 'closed']).toContain(await endpoint.ask(world, world.tls(unnamed)));
    await world.settle(endpoint.listener.close());
  });

  test('an untrusted certificate is rejected even if a certificate is only requested', async (world) => {
    const identity = world.tls({ ...alice, hosts: [world.host] });
    const settings = { ...identity, clientCertificate: 'requested' } as const;
    const endpoint = await Endpoint.open(world, () => settings);
    const foreign = world.tls({ ...alice, authority: 'foreign' });
    expect(['tls', 'closed']).toContain(await endpoint.ask(world, foreign));
    await world.settle(endpoint.listener.close());
  });

  test('a client with TLS fails at a listener without it', async (world) => {
    const { network } = world.runtime;
    const listener = await world.settle(
      network.listen({ host: world.host, port: 0 }, (connection) => {
        connection.handle({ onData: () => connection.destroy(), onClose: () => {} });
      }),
    );
    const attempt = network.connect(listener.address, { tls: () => world.tls(unnamed) });
    await expect(world.settle(attempt)).rejects.toMatchObject({ code: 'tls' });
    await world.settle(listener.close());
  });

  test('a connection that is not admitted is closed before its handshake, immediately or after a delay', async (world) => {
    const settings = world.tls({ ...alice, hosts: [world.host] });
    for (const waits of [false, true]) {
      const endpoint = await Endpoint.open(world, () => settings, { admits: false, waits });
      expect(['tls', 'closed']).toContain(await endpoint.ask(world, world.tls(unnamed)));
      await world.settle(endpoint.listener.close());
    }
  });

  test('a handshake can wait until the connection is admitted', async (world) => {
    const settings = world.tls({ ...alice, hosts: [world.host] });
    const endpoint = await Endpoint.open(world, () => settings, { waits: true });
    expect(await endpoint.ask(world, world.tls(unnamed))).toBe('unknown');
    expect(endpoint.handshakes).toEqual(['done']);
    await world.settle(endpoint.listener.close());
  });
}
