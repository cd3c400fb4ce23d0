// biome-ignore-all lint/suspicious/noTemplateCurlyInString: the references of providers look like templates.
import { describe, expect, test } from 'vitest';
import { remarksOnReferences, resolveProviders } from './config-providers.ts';

const files: Readonly<Record<string, string>> = {
  '/run/secrets/broker.properties': 'password=p${w\\=\nempty=\n',
  '/run/secrets/key.pem': '-----BEGIN KEY-----\nabc\n-----END KEY-----\n',
  '/etc/broken': 'hunter2=\\uzzzz',
};

const sources = {
  readFile: (path: string): Uint8Array => {
    const text = files[path];
    if (text === undefined) throw Object.assign(new Error('ENOENT'), { code: 'ENOENT' });
    return new TextEncoder().encode(text);
  },
  environment: { BROKER_PASSWORD: '${file:/etc/passwd:x}', HOME: '/root' },
};

const kafka = 'org.apache.kafka.common.config.provider.';
const providers = {
  'config.providers': 'file, env,dir',
  'config.providers.file.class': `${kafka}FileConfigProvider`,
  'config.providers.env.class': `${kafka}EnvVarConfigProvider`,
  'config.providers.dir.class': `${kafka}DirectoryConfigProvider`,
};

const resolved = (value: string, more: Readonly<Record<string, string>> = {}): string | undefined =>
  resolveProviders({ ...providers, ...more, setting: value }, sources).setting;

test('references are replaced, also several in a value, and the settings of the providers removed', () => {
  const setting = 'a ${file:/run/secrets/broker.properties:password} b ${env:HOME}${dir:/run/secrets:key.pem}$1';
  expect(resolveProviders({ ...providers, setting, other: '1' }, sources)).toEqual({
    setting: 'a p${w= b /root-----BEGIN KEY-----\nabc\n-----END KEY-----$1',
    other: '1',
  });
  expect(resolved('${file:/run/secrets/broker.properties:empty}')).toBe('');
});

test('a value that looks like a reference stays text', () => {
  expect(resolved('${env:BROKER_PASSWORD}')).toBe('${file:/etc/passwd:x}');
});

test('without config.providers, references stay unresolved and the warning omits the value', () => {
  const values = { setting: 'secret${env:HOME}', other: '${a}' };
  expect(resolveProviders(values, sources)).toEqual(values);
  expect(remarksOnReferences(values)).toEqual([
    "'setting' has a reference that is used as text, because 'config.providers' is not set",
  ]);
  expect(remarksOnReferences({ ...providers, ...values })).toEqual([]);
});

describe('an error states the fix', () => {
  test.each([
    ['${file:/run/none:key}', 'cannot read /run/none: it does not exist; create it or correct the path'],
    ['${file:/run/secrets/broker.properties:user}', "has no key 'user'; add the line 'user=…' to it"],
    ['${file:/run/secrets/broker.properties}', 'write ${file:PATH:KEY}'],
    ['${env:NONE}', 'the environment variable NONE is not set; set it for this process'],
    ['${env:toString}', 'the environment variable toString is not set'],
    ['${env:/a:HOME}', 'write ${env:NAME}'],
    ['${dir:/run/secrets:none}', 'cannot read /run/secrets/none: it does not exist'],
    ['${dir:/run/secrets:../x}', "'../x' is not the name of a file in /run/secrets"],
    ['${vault:a:b}', "'setting' refers to the provider 'vault', which 'config.providers' does not list"],
  ])('%s', (value, message) => {
    expect(() => resolved(value)).toThrow(message);
  });

  test('and never reveals the contents of a file', () => {
    expect(() => resolved('${file:/etc/broken:key}')).toThrow(/^(?!.*hunter2).*is not a properties file/);
  });

  test('all problems are reported together', () => {
    expect(() => resolveProviders({ ...providers, a: '${env:A}', b: '${env:B}' }, sources)).toThrow(/A is.*\n.*B is/);
  });

  test.each([
    ['a missing class', { 'config.providers': 'x' }, "'config.providers.x.class' is missing: set it to"],
    ['another class', { 'config.providers.env.class': 'my.Vault' }, "is 'my.Vault', which cannot be loaded"],
    ['a provider that is not listed', { 'config.providers': 'env,dir' }, "add 'file' to 'config.providers'"],
    ['a misspelt limit', { 'config.providers.file.param.allowed.path': '/run' }, "did you mean 'config.providers.file"],
    ['a relative limit', { 'config.providers.file.param.allowed.paths': 'run' }, 'use absolute paths'],
    ['a wrong pattern', { 'config.providers.env.param.allowlist.pattern': '(' }, 'is not a regular expression'],
  ])('%s', (_, more, message) => {
    expect(() => resolved('1', more as Record<string, string>)).toThrow(message);
  });
});

test('providers keep to the paths and names that they may read', () => {
  const more = {
    'config.providers.file.param.allowed.paths': '/etc/naru, /run/secrets/',
    'config.providers.dir.param.allowed.paths': '/run/secrets/key.pem',
    'config.providers.env.param.allowlist.pattern': 'BROKER_.*',
  };
  expect(resolved('${file:/run/secrets/broker.properties:empty}', more)).toBe('');
  expect(resolved('${dir:/run/secrets:key.pem}', more)).toContain('abc');
  for (const reference of ['${file:/run/secrets/../../etc/broken:a}', '${file:/run/secretsx:a}', '${env:HOME}']) {
    expect(() => resolved(reference, more)).toThrow('does not allow');
  }
});
