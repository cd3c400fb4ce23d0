import { parseProperties } from '@naru/config';
import { parseCoordinatorConfig } from '@naru/coordinator';
import { expect, test } from 'vitest';
import { fromZooKeeper, isZooKeeperFile } from './zookeeper-settings.ts';

function translate(lines: string, myid?: string) {
  const values = parseProperties(`dataDir=/zk\n${lines.replaceAll(' ', '\n')}`);
  const { settings, remarks } = fromZooKeeper(values, (path) => (path === '/zk/myid' ? myid : undefined));
  return { ...parseCoordinatorConfig(settings), remarks: remarks.join('\n') };
}

test('a single server needs no id and no fixed peer port, and its other settings are reported', () => {
  const unused =
    `maxClientCnxns admin.enableServer admin.serverPort tickTime initLimit syncLimit dataLogDir clientPortListenBacklog
    autopurge.purgeInterval 4lw.commands.whitelist authProvider.1 requireClientAuthScheme snapCount peerType`.split(
      /\s+/,
    );
  const config = translate(`clientPort=2182 log.level=warn ${unused.map((key) => `${key}=1`).join(' ')}`);
  expect(config).toMatchObject({ 'node.id': 1, 'data.dir': '/zk', 'client.port': 2182, 'peer.port': 0 });
  expect(config).toMatchObject({ 'log.level': 'warn', 'listen.host': '127.0.0.1' });
  expect(config.remarks).toContain(`without effect: ${unused.join(', ')}`);
  expect(config.remarks).toContain('set clientPortAddress=0.0.0.0');
});

test('servers on different machines share the client port, and myid selects this server', () => {
  expect(
    translate('clientPort=2181 server.1=a:2888:3888 server.2=0.0.0.0:2889:3888 server.3=c:2888:3888;2183', '2\r\n'),
  ).toMatchObject({
    'node.id': 2,
    'listen.host': '0.0.0.0',
    'peer.port': 2889,
    members: ['1@a:2888:2181', '2@0.0.0.0:2889:2181', '3@c:2888:2183'],
  });
});

test('the client ports of other servers on this machine are not guessed', () => {
  const config = translate(
    'clientPort=2182 server.0=localhost:2888:3888 server.1=localhost:2889:3889 server.2=localhost:2890:3890:observer',
    '1',
  );
  expect(config).toMatchObject({ 'node.id': 2, 'listen.host': 'localhost' });
  expect(config.members).toEqual(['1@localhost:2888:0', '2@localhost:2889:2182']);
  expect(config.remarks).toMatch(/observers are left out.*\n.*coordinator N\+1\n.*append ;CLIENTPORT/);
});

test.each([
  ['server.1=a:1:2 server.2=b:1:2', undefined, '/zk/myid does not exist'],
  ['server.1=a:1:2 server.2=b:1:2', 'one', '/zk/myid does not contain a number'],
  ['server.1=a:1:2 server.2=b:1:2', '3', 'there is no server.3'],
  ['server.1=a', '1', "'server.1' must be host:port:port"],
  ['clientport=2182', undefined, "did you mean 'clientPort'?"],
  ['secureClientPort=2281', undefined, 'security.protocol=SSL'],
  ['sslQuorum=true', undefined, 'security.protocol=SSL'],
  ['dataDir=', undefined, "'dataDir' is missing"],
])('%s with myid %s is rejected', (lines, myid, message) => {
  expect(() => translate(lines, myid)).toThrow(message);
});

test("a coordinator's own file is not translated", () => {
  expect([isZooKeeperFile({ 'node.id': '1' }), isZooKeeperFile({ clientPort: '1' })]).toEqual([false, true]);
});
