import { pathToFileURL } from 'node:url';

/**
 * How a client connects to a listener and authenticates. Each driver derives its client's settings from this
 * description.
 */
export interface Access {
  readonly protocol: 'PLAINTEXT' | 'SSL' | 'SASL_PLAINTEXT' | 'SASL_SSL';
  /** The path of the CA certificate that signed the broker's certificate, in PEM format. */
  readonly ca?: string;
  /** Paths of the client's certificate and key, PEM. */
  readonly certificate?: string;
  readonly key?: string;
  /** The path of a file with both the certificate and the key, as Java clients require. */
  readonly keystore?: string;
  readonly mechanism?: Mechanism;
  readonly username?: string;
  readonly password?: string;
  /** Path of a file with a token, for OAUTHBEARER. */
  readonly token?: string;
}

export type Mechanism = 'PLAIN' | 'SCRAM-SHA-256' | 'SCRAM-SHA-512' | 'OAUTHBEARER';

type Settings = Readonly<Record<string, string>>;

const modules = 'org.apache.kafka.common.security';

/** The settings of Java's clients and tools, and of our own. */
export function javaSettings(access: Access): Settings {
  const { protocol, ca, keystore } = access;
  return {
    'security.protocol': protocol,
    ...(ca === undefined ? {} : { 'ssl.truststore.type': 'PEM', 'ssl.truststore.location': ca }),
    ...(keystore === undefined ? {} : { 'ssl.keystore.type': 'PEM', 'ssl.keystore.location': keystore }),
    ...loginSettings(access),
  };
}

function loginSettings({ mechanism, username, password, token }: Access): Settings {
  if (mechanism === undefined) return {};
  if (token !== undefined) {
    return {
      'sasl.mechanism': mechanism,
      'sasl.oauthbearer.token.endpoint.url': pathToFileURL(token).href,
      'sasl.jaas.config': `${modules}.oauthbearer.OAuthBearerLoginModule required;`,
      'sasl.login.callback.handler.class': `${modules}.oauthbearer.OAuthBearerLoginCallbackHandler`,
    };
  }
  const login = mechanism === 'PLAIN' ? 'plain.PlainLoginModule' : 'scram.ScramLoginModule';
  return {
    'sasl.mechanism': mechanism,
    'sasl.jaas.config': `${modules}.${login} required username="${username}" password="${password}";`,
  };
}

const librdkafkaNames: Readonly<Partial<Record<keyof Access, string>>> = {
  protocol: 'security.protocol',
  ca: 'ssl.ca.location',
  certificate: 'ssl.certificate.location',
  key: 'ssl.key.location',
  mechanism: 'sasl.mechanism',
  username: 'sasl.username',
  password: 'sasl.password',
};

/** The settings of librdkafka. */
export function librdkafkaSettings(access: Access): Settings {
  const named = Object.entries(librdkafkaNames).map(([name, setting]) => [setting, access[name as keyof Access]]);
  return Object.fromEntries(named.filter(([, value]) => value !== undefined));
}
