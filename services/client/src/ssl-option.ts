import { ConfigError } from '@naru/config';

type Text = string | Uint8Array;

/** The contents of certificate and key files in PEM or DER format, with the names that Node and KafkaJS use. */
export interface SslFiles {
  /** The trusted CAs. Default: the public CAs. */
  readonly ca?: Text | readonly Text[] | undefined;
  /** The client's certificate, for brokers that require one. */
  readonly cert?: Text | undefined;
  readonly key?: Text | undefined;
  /** The content of a PKCS12 file, as an alternative to `cert` and `key`. The CAs in it are not trusted. */
  readonly pfx?: Uint8Array | undefined;
  /** Password of an encrypted key, or of `pfx`. */
  readonly passphrase?: string | undefined;
}

/** With `true`, connections use TLS, and the brokers' certificates must be issued by a public CA. */
export type SslOption = boolean | SslFiles;

/** The equivalent Kafka settings. */
const settingNames: Readonly<Record<keyof SslFiles, readonly string[]>> = {
  ca: ['ssl.truststore.certificates'],
  cert: ['ssl.keystore.certificate.chain'],
  key: ['ssl.keystore.key'],
  pfx: ['ssl.keystore.certificate.chain', 'ssl.keystore.key'],
  passphrase: ['ssl.key.password', 'ssl.keystore.password'],
};

const otherOptions: Readonly<Record<string, string>> = {
  rejectUnauthorized: "pass the certificate of the brokers' CA as 'ca'",
  checkServerIdentity: "set 'ssl.endpoint.identification.algorithm' to '' to accept any name",
  servername: "set 'ssl.endpoint.identification.algorithm' to '' to accept any name",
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
  const given = own.map(([name]) => name);
  if (given.includes('pfx') && (given.includes('cert') || given.includes('key'))) {
    throw new ConfigError('ssl', "'ssl.pfx' replaces 'ssl.cert' and 'ssl.key': remove one of them");
  }
  return { ...others, 'security.protocol': protocol, ...Object.fromEntries(own.flatMap(settingsOf)) };
}

function settingsOf([name, value]: [string, unknown]): [string, string][] {
  if (!Object.hasOwn(settingNames, name)) {
    const fix = otherOptions[name] ?? `there are ${Object.keys(settingNames).join(', ')}`;
    throw new ConfigError('ssl', `'ssl.${name}' is not supported: ${fix}`);
  }
  const text = name === 'passphrase' ? String(value) : (Array.isArray(value) ? value : [value]).map(textOf).join('\n');
  return settingNames[name as keyof SslFiles].map((setting) => [setting, text]);
}

/** Settings are text, so binary content becomes a PEM block. Its format is detected from the data, not the label. */
function textOf(content: Text): string {
  if (typeof content === 'string') return content;
  const bytes = Buffer.from(content);
  const text = bytes.toString().replaceAll('\0', '');
  if (text.includes('-----BEGIN ') || bytes.length === 0) return text;
  return `-----BEGIN CERTIFICATE-----\n${bytes.toString('base64')}\n-----END CERTIFICATE-----`;
}
