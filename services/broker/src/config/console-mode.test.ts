import { expect, test } from 'vitest';
import { parseBrokerConfig } from './broker-config.ts';
import { consoleModeOf } from './console-mode.ts';

const modeOf = (settings: object) =>
  consoleModeOf(parseBrokerConfig({ 'broker.id': 1, 'log.dirs': '/data', 'network.trusted': true, ...settings }));
const acls = { 'authorizer.class.name': 'kafka.security.authorizer.AclAuthorizer', 'super.users': 'User:ANONYMOUS' };
const sasl = { listeners: 'PLAINTEXT://a:1,SASL_PLAINTEXT://a:2', 'sasl.enabled.mechanisms': 'SCRAM-SHA-256' };
const withCertificates = {
  ...sasl,
  listeners: 'PLAINTEXT://a:1,SASL_SSL://a:2',
  'ssl.keystore.location': '/a.pem',
  'listener.name.sasl_ssl.ssl.client.auth': 'required',
};

test.each([
  [{}, 'open'],
  [{ 'metrics.host': '0.0.0.0' }, 'disabled'],
  [{ 'metrics.host': '' }, 'disabled'],
  [{ 'metrics.host': '0.0.0.0', 'console.enable': true }, 'open'],
  [{ 'console.enable': false }, 'disabled'],
  [acls, 'disabled'],
  [{ ...acls, 'console.enable': true }, 'open'],
  [{ ...sasl, 'metrics.host': '' }, 'authenticated'],
  [{ ...sasl, 'console.enable': true }, 'authenticated'],
  [{ ...sasl, 'console.enable': false }, 'disabled'],
  [{ ...sasl, 'console.authentication.enable': false }, 'disabled'],
  [{ ...sasl, 'console.authentication.enable': false, 'console.enable': true }, 'open'],
  [withCertificates, 'disabled'],
  [{ ...withCertificates, 'console.enable': true }, 'authenticated'],
  [{ ...withCertificates, 'console.listener.name': 'sasl_ssl' }, 'authenticated'],
])('with %j, the console is %s', (settings, kind) => {
  expect(modeOf(settings).kind).toBe(kind);
});

test('a listener without SASL is rejected', () => {
  expect(() => modeOf({ ...sasl, 'console.listener.name': 'PLAINTEXT' })).toThrow('use SASL_PLAINTEXT');
});
