import { type Settings, sslSettings } from '@naru/config';

export const sslPrefix = 'schema.registry.';

type SslSettings = { [Key in keyof typeof sslSettings as `schema.registry.${Key}`]: (typeof sslSettings)[Key] };

/** The settings of `SchemaRegistryClient`. They have the names of Confluent's Java client. */
export const registryClientSettings = {
  'schema.registry.url': {
    type: 'list',
    doc: 'The URLs of the instances of the registry. After a transient failure, the next URL is used.',
  },
  'basic.auth.credentials.source': {
    type: 'string',
    oneOf: ['URL', 'USER_INFO'],
    anyCase: true,
    doc: 'Optional: basic.auth.user.info is used if it is set, and the user and password of the URL otherwise.',
  },
  'basic.auth.user.info': {
    type: 'string',
    isSecret: true,
    doc: 'The credentials for Basic authentication, as user:password.',
  },
  'schema.registry.basic.auth.user.info': {
    type: 'string',
    isSecret: true,
    isOutdated: true,
    doc: 'The former name of basic.auth.user.info.',
  },
  'bearer.auth.credentials.source': {
    type: 'string',
    oneOf: ['STATIC_TOKEN', 'OAUTHBEARER'],
    anyCase: true,
    doc: 'Optional: bearer.auth.token is used if it is set, and bearer.auth.issuer.endpoint.url otherwise.',
  },
  'bearer.auth.token': { type: 'string', isSecret: true, doc: 'The token for bearer authentication.' },
  'bearer.auth.issuer.endpoint.url': {
    type: 'string',
    doc: 'The OAuth 2 endpoint that issues tokens for the client credentials.',
  },
  'bearer.auth.client.id': { type: 'string', doc: 'The client id for the token endpoint.' },
  'bearer.auth.client.secret': { type: 'string', isSecret: true, doc: 'The client secret for the token endpoint.' },
  'bearer.auth.scope': { type: 'string', doc: 'The scope to request from the token endpoint.' },
  'bearer.auth.logical.cluster': { type: 'string', doc: "The id of the registry's cluster in Confluent Cloud." },
  'bearer.auth.identity.pool.id': { type: 'string', doc: 'The identity pool in Confluent Cloud.' },
  'http.read.timeout.ms': { type: 'int', default: 60_000, min: 1, doc: 'The time limit of one request.' },
  'max.retries': {
    type: 'int',
    default: 3,
    min: 0,
    doc: 'How often all URLs are tried again after a transient failure.',
  },
  'retries.wait.ms': { type: 'int', default: 1_000, min: 0, doc: 'The maximum wait before the first retry.' },
  'retries.max.wait.ms': { type: 'int', default: 20_000, min: 0, doc: 'The maximum wait before any retry.' },
  'max.schemas.per.subject': {
    type: 'int',
    default: 1_000,
    min: 1,
    doc: 'The maximum number of entries in each cache of schemas.',
  },
  ...(Object.fromEntries(
    Object.entries(sslSettings).map(([key, setting]) => [sslPrefix + key, setting]),
  ) as SslSettings),
} as const satisfies Settings;
