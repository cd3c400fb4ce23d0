import { expect, test } from 'vitest';
import { ConnectorSecrets } from './connector-secrets.ts';

const settings = {
  pin: 'tiger-1',
  'consumer.override.sasl.jaas.config': 'Module required password="tiger-2";',
  'connection.url': 'postgres://app:tiger@3@db/shop?password=tiger-4&ssl=true',
  headers: 'Authorization: Bearer tiger-5|Accept: text/plain',
  'connection.password': `\${env:PASSWORD}`,
};
const secrets = new ConnectorSecrets(settings, (name) => name === 'pin');

test('secrets are hidden in settings and errors', () => {
  expect(Object.values(secrets.shown)).toEqual([
    '[hidden]',
    '[hidden]',
    'postgres://app:[hidden]@db/shop?password=[hidden]&ssl=true',
    'Authorization: [hidden]|Accept: text/plain',
    settings['connection.password'],
  ]);
  expect(secrets.redact(`cannot use ${Object.values(settings)}`)).not.toContain('tiger');
});

test('only an unchanged value receives its secret again', () => {
  expect(secrets.restore({ ...secrets.shown, pin: 'new' })).toEqual({ ...settings, pin: 'new' });
  expect(() => secrets.restore({ 'connection.url': 'postgres://app:[hidden]@other' })).toThrow('replace [hidden]');
});
