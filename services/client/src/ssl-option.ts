import { ConfigError } from '@naru/config';

type Text = string | Uint8Array;

/** Certificates and keys as text (PEM), with the names that Node and KafkaJS use. */
export interface SslFiles {
  /** The trusted CAs. Default: the public CAs. */
  readonly ca?: Text | readonly Text[] | undefined;
  /** The client's certificate, for brokers that require one. */
  readonly cert?: Text | undefined;
  readonly key?: Text | undefined;
  /** Password of an encrypted key. */
  readonly passphrase?: string | undefined;
}

/** With `true`, connections use TLS, and the brokers' certificates must be issued by a public CA. */
export type SslOption = boolean | SslFiles;

/** The equivalent Kafka settings. */
const settingNames: Readonly<Record<keyof SslFiles, string>> = {
  ca: 'ssl.truststore.certificates',
  cert: 'ssl.keystore.certificate.chain',
  key: 'ssl.keystore.key',
  passphrase: 'ssl.key.password',
};

const otherOptions: Readonly<Record<string, string>> = {
  rejectUnauthorized: "pass the certificate of the brokers' CA as 'ca'",
  checkServerIdentity: "set 'ssl.endpoint.identification.algorithm' to '' to accept any name",
  servername: "set 'ssl.endpoint.identification.algorithm' to '' to accept any name",
  pfx: "name the file in 'ssl.keystore.location'",
};

type Input = Readonly<Record<string, unknown>>;

/** Replaces the option `ssl` with the equivalent settings. Throws `ConfigError`. */
export function settingsOfSslOption({ ssl, ...settings }: Input): Input {
  if (ssl === undefined || ssl === null || ssl === false) return settings;
  const { securityProtocol, 'security.protocol': written = securityProtocol, ...others } = settings;
  const protocol = String(written ?? 'SSL').toUpperCase();
  if (!protocol.endsWith('SSL')) {
    throw new ConfigError('ssl', `'ssl' and security.protocol=${protocol} are mutually exclusive: remove one of them`);
  }
  if (ssl !== true && (typeof ssl !== 'object' || Array.isArray(ssl))) {
    throw new ConfigError('ssl', "'ssl' must be true or an object, such as { ca: '-----BEGIN CERTIFICATE-----…' }");
  }
  const own = Object.entries(ssl === true ? {} : ssl).filter(([, value]) => value !== undefined);
  return { ...others, 'security.protocol': protocol, ...Object.fromEntries(own.map(settingOf)) };
}

function settingOf([name, value]: [string, unknown]): [string, string] {
  if (!Object.hasOwn(settingNames, name)) {
    const fix = otherOptions[name] ?? `there are ${Object.keys(settingNames).join(', ')}`;
    throw new ConfigError('ssl', `'ssl.${name}' is not supported: ${fix}`);
  }
  const texts = (Array.isArray(value) ? value : [value]).map((text: Text) => {
    return typeof text === 'string' ? text : Buffer.from(text).toString();
  });
  return [settingNames[name as keyof SslFiles], texts.join('\n')];
}
