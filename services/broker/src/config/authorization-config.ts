import { ConfigError, defineConfig } from '@naru/config';

/** Kafka's ACL authorizer classes. Both names select the same authorizer. */
const authorizerClasses = [
  'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'kafka.security.authorizer.AclAuthorizer',
];

/** The settings of authorization and the audit log. */
export const { settings: authorizationSettings } = defineConfig({
  'authorizer.class.name': {
    type: 'string',
    default: '',
    refuse: (name) => {
      if (name === '' || authorizerClasses.includes(name)) return undefined;
      return `Java classes cannot be loaded; use ${authorizerClasses[0]} to enable ACLs`;
    },
    doc: `\`${authorizerClasses[0]}\` enables authorization with ACLs. If empty, all operations are allowed.`,
  },
  'super.users': {
    type: 'string',
    default: '',
    doc: 'Principals that may perform all operations, separated by semicolons, such as `User:admin;User:CN=ops,O=example`. Needs authorizer.class.name.',
  },
  'allow.everyone.if.no.acl.found': {
    type: 'boolean',
    default: false,
    doc: 'Whether all operations are allowed on a resource that has no ACL.',
  },
  'allow.cluster.create.if.topic.denied': {
    type: 'boolean',
    default: false,
    isStatic: true,
    doc: 'Whether Create on the cluster permits the creation of a topic on which an ACL denies Create, as in Kafka.',
  },
  'audit.log.file': {
    type: 'string',
    isStatic: true,
    doc: 'File that records rejected clients and administrative changes. Defaults to `audit.log` in node.dir if TLS, SASL or authorization is enabled.',
  },
});

/** The parsed settings. */
export interface AccessConfig {
  readonly superUsers: ReadonlySet<string>;
  readonly allowsWithoutAcls: boolean;
  readonly createsDespiteDeny: boolean;
}

/** The parts of the configuration that enable TLS, SASL and authorization. */
export interface SecurityConfig {
  readonly access: AccessConfig | undefined;
  /** By listener. */
  readonly listenerTls: ReadonlyMap<string, unknown>;
  readonly logins: ReadonlyMap<string, unknown>;
}

interface AccessValues {
  readonly 'authorizer.class.name': string;
  readonly 'super.users': string;
  readonly 'allow.everyone.if.no.acl.found': boolean;
  readonly 'allow.cluster.create.if.topic.denied': boolean;
}

/** Undefined when there is no authorizer. */
export function accessOf(values: AccessValues): AccessConfig | undefined {
  const superUsers = superUsersOf(values['super.users']);
  if (values['authorizer.class.name'] === '') {
    if (superUsers.size === 0) return undefined;
    const fix = `set authorizer.class.name=${authorizerClasses[0]}, or remove the setting`;
    throw new ConfigError(
      'super.users',
      `'super.users' protects nothing, because every user has all permissions: ${fix}`,
    );
  }
  return {
    superUsers,
    allowsWithoutAcls: values['allow.everyone.if.no.acl.found'],
    createsDespiteDeny: values['allow.cluster.create.if.topic.denied'],
  };
}

/** Kafka ignores these settings without an authorizer, too. */
export function accessRemarks(access: AccessConfig | undefined, isGiven: (key: string) => boolean): readonly string[] {
  const keys = ['allow.everyone.if.no.acl.found', 'allow.cluster.create.if.topic.denied'].filter(isGiven);
  if (access !== undefined || keys.length === 0) return [];
  return [`without effect: ${keys.join(', ')} (authorizer.class.name is not set)`];
}

function superUsersOf(text: string): ReadonlySet<string> {
  const principals = text
    .split(';')
    .map((one) => one.trim())
    .filter((one) => one !== '');
  const wrong = principals.find((one) => !/^User:./s.test(one));
  if (wrong === undefined) return new Set(principals);
  throw new ConfigError('super.users', `'super.users' has '${wrong}', which is not User:name, such as User:admin`);
}

/** Whether TLS, SASL or authorization is enabled. */
export function isSecured({ access, listenerTls, logins }: SecurityConfig): boolean {
  return access !== undefined || listenerTls.size > 0 || logins.size > 0;
}
