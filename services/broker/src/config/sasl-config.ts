import {
  ConfigError,
  type ConfigInput,
  defineConfig,
  type JaasFile,
  loginModuleOf,
  misspelled,
  type ProblemCollector,
} from '@naru/config';
import { jaasForm, parseJaas } from '@naru/kafka-protocol';
import type { Endpoint } from '../metadata/endpoint.ts';
import { jaasLoginsOf } from './jaas-logins.ts';
import { itemsOf } from './kafka-forms.ts';
import type { ListenerSaslSetting } from './listener-sasl-setting.ts';
import { isOauthKey, type OauthConfig, type OauthValues, oauthOf, oauthSettings } from './oauth-config.ts';

export const saslMechanisms = ['PLAIN', 'SCRAM-SHA-256', 'SCRAM-SHA-512', 'OAUTHBEARER'] as const;
export type SaslMechanism = (typeof saslMechanisms)[number];

/** The settings of SASL authentication. */
export const { settings: saslSettings } = defineConfig({
  'sasl.enabled.mechanisms': {
    type: 'list',
    default: [],
    doc: `The mechanisms that are enabled on SASL listeners. Supported mechanisms: ${saslMechanisms.join(', ')}.`,
  },
  'sasl.server.max.receive.size': {
    type: 'int',
    default: 65_536,
    min: 1_024,
    doc: 'Maximum amount of data that a client may send before it has authenticated, in bytes.',
  },
  'connections.max.reauth.ms': {
    type: 'long',
    default: 0,
    min: 0,
    doc: 'Time after which a client must re-authenticate, in milliseconds. 0 disables re-authentication.',
  },
  'connection.failed.authentication.delay.ms': {
    type: 'int',
    default: 100,
    min: 0,
    doc: 'Delay before the broker responds to a failed authentication, in milliseconds.',
  },
  ...oauthSettings,
});

/** The SASL configuration of one listener. */
export interface ListenerSasl {
  readonly mechanisms: readonly SaslMechanism[];
  /** The PLAIN passwords by user. If undefined, PLAIN checks the SCRAM credentials. */
  readonly plainPasswords: ReadonlyMap<string, string> | undefined;
  /** How OAUTHBEARER validates tokens. Undefined if the mechanism is not enabled. */
  readonly oauth: OauthConfig | undefined;
  readonly validMsMax: number;
  readonly refusalDelayMs: number;
  readonly receivedBytesMax: number;
}

interface SaslValues extends OauthValues {
  readonly 'sasl.enabled.mechanisms': readonly string[];
  readonly 'sasl.server.max.receive.size': number;
  readonly 'connections.max.reauth.ms': number;
  readonly 'connection.failed.authentication.delay.ms': number;
}

const ofListener =
  /^listener\.name\.(?<listener>[^.]+)\.(?:(?<mechanism>plain|scram-sha-256|scram-sha-512|oauthbearer)\.)?(?<name>sasl\.enabled\.mechanisms|sasl\.jaas\.config|connections\.max\.reauth\.ms|sasl\.oauthbearer\..+|sasl\.(?:server|login)\.callback\.handler\.class)$/;

/**
 * Kafka's callback handlers that validate tokens and that obtain tokens for brokers. Kafka requires them to be named.
 */
const oauthHandler =
  /^org\.apache\.kafka\.common\.security\.oauthbearer\.(secured\.)?OAuthBearer(Validator|Login)CallbackHandler$/;

/** Separates the per-listener SASL settings from the other settings. */
export function separateListenerSasl(input: ConfigInput): {
  readonly rest: ConfigInput;
  readonly ofListeners: readonly ListenerSaslSetting[];
} {
  const rest: Record<string, unknown> = {};
  const ofListeners: ListenerSaslSetting[] = [];
  const controllers = itemsOf(input, 'controller.listener.names').map((name) => name.toLowerCase());
  for (const [key, value] of Object.entries(input)) {
    const { listener, mechanism, name } = ofListener.exec(key)?.groups ?? {};
    if (listener === undefined || name === undefined || controllers.includes(listener.toLowerCase())) rest[key] = value;
    else {
      const text = String(value ?? '').trim();
      ofListeners.push({
        key,
        listener: listener.toUpperCase(),
        mechanism: mechanism?.toUpperCase(),
        name,
        value: text,
      });
    }
  }
  return { rest, ofListeners };
}

/**
 * Returns the SASL configuration of each SASL listener by listener name, and remarks on what the listeners leave out.
 */
export function saslOfListeners(
  endpoints: readonly Endpoint[],
  values: SaslValues,
  settings: readonly ListenerSaslSetting[],
  problems: ProblemCollector,
  jaas?: JaasFile,
): { readonly logins: ReadonlyMap<string, ListenerSasl>; readonly remarks: readonly string[] } {
  for (const { key, listener } of settings) {
    if (endpoints.some((endpoint) => endpoint.listener === listener)) continue;
    problems.attempt(() => fail(key, `'${key}' refers to listener ${listener}, which is not defined in 'listeners'`));
  }
  const remarks = new Set<string>();
  const enabled = new Map<string, readonly SaslMechanism[]>();
  for (const { listener, protocol } of endpoints) {
    if (!protocol.startsWith('SASL_')) continue;
    problems.attempt(() => enabled.set(listener, mechanismsOf(listener, values, settings, remarks)));
  }
  const pairs = [...enabled].flatMap(([listener, mechanisms]) =>
    mechanisms.map((mechanism) => ({ listener, mechanism })),
  );
  const ofFile = problems.attempt(() => jaasLoginsOf(jaas, pairs, settings));
  const logins = new Map<string, ListenerSasl>();
  for (const [listener, mechanisms] of enabled) {
    const own = [...settings, ...(ofFile?.settings ?? [])].filter((setting) => setting.listener === listener);
    problems.attempt(() => logins.set(listener, saslOf(listener, mechanisms, values, own)));
  }
  return { logins, remarks: [...remarks, ...(ofFile?.remarks ?? [])] };
}

function saslOf(
  listener: string,
  mechanisms: readonly SaslMechanism[],
  values: SaslValues,
  settings: readonly ListenerSaslSetting[],
): ListenerSasl {
  checkEntries(settings);
  return {
    mechanisms,
    plainPasswords: plainPasswordsOf(settings),
    oauth: mechanisms.includes('OAUTHBEARER') ? oauthOfListener(listener, values, settings) : undefined,
    validMsMax: validMsOf(settings) ?? values['connections.max.reauth.ms'],
    refusalDelayMs: values['connection.failed.authentication.delay.ms'],
    receivedBytesMax: values['sasl.server.max.receive.size'],
  };
}

/** Warnings about insecure authentication and about unused settings. */
export function saslRemarks(
  endpoints: readonly Endpoint[],
  logins: ReadonlyMap<string, ListenerSasl>,
  given: ConfigInput,
): readonly string[] {
  const isUsed = [...logins.values()].some(({ oauth }) => oauth !== undefined);
  const unused = isUsed ? [] : Object.keys(given).filter((key) => isOauthKey(key));
  const reason = "no listener has OAUTHBEARER in 'sasl.enabled.mechanisms'";
  return [
    ...(unused.length === 0 ? [] : [`without effect: ${unused.join(', ')} (${reason})`]),
    ...openPasswords(endpoints, logins),
  ];
}

/** Mechanisms whose credentials an eavesdropper could reuse. */
const readable: Readonly<Partial<Record<SaslMechanism, string>>> = { PLAIN: 'passwords', OAUTHBEARER: 'tokens' };

function openPasswords(endpoints: readonly Endpoint[], logins: ReadonlyMap<string, ListenerSasl>): readonly string[] {
  const open = endpoints.filter(({ protocol }) => protocol === 'SASL_PLAINTEXT');
  return open.flatMap(({ listener }) => {
    const mechanisms = logins.get(listener)?.mechanisms.filter((name) => readable[name] !== undefined) ?? [];
    return mechanisms.map((name) => {
      return `listener ${listener}: ${name} sends ${readable[name]} unencrypted over the network; SCRAM does not`;
    });
  });
}

/** A listener needs at least one mechanism. The general setting may name any, because it has no effect without SASL. */
const mechanismList = defineConfig({
  'sasl.enabled.mechanisms': {
    type: 'list',
    oneOf: saslMechanisms,
    isUnsupported: (name) => misspelled(name, saslMechanisms) === undefined,
    doc: '',
  },
});

/** Adds a remark if mechanisms such as GSSAPI are left out. */
function mechanismsOf(
  listener: string,
  values: SaslValues,
  settings: readonly ListenerSaslSetting[],
  remarks: Set<string>,
): readonly SaslMechanism[] {
  const key = 'sasl.enabled.mechanisms';
  const own = settings.find((one) => one.listener === listener && one.name === key && one.mechanism === undefined);
  const given = own?.value ?? values[key].join(',');
  const checked = mechanismList.check({ [key]: given.toUpperCase() });
  for (const remark of checked.remarks) remarks.add(remark);
  const found = given === '' ? '' : `, but it has ${given}`;
  const wanted = `listener ${listener} requires '${key}' with one or more of these mechanisms: ${saslMechanisms.join(', ')}`;
  return checked.values[key] ?? fail(own?.key ?? key, wanted + found);
}

function validMsOf(settings: readonly ListenerSaslSetting[]): number | undefined {
  const limits = settings
    .filter(({ name }) => name === 'connections.max.reauth.ms')
    .map(({ key, value }) =>
      /^\d{1,15}$/.test(value) ? Number(value) : fail(key, `'${key}' must be a number of milliseconds`),
    );
  const positive = limits.filter((limit) => limit > 0);
  return limits.length === 0 ? undefined : Math.min(...positive, ...(positive.length === 0 ? [0] : []));
}

/** Per-mechanism settings must refer to Kafka's standard classes for the mechanism. Other classes cannot be loaded. */
function checkEntries(settings: readonly ListenerSaslSetting[]): void {
  for (const { key, name, mechanism, value } of settings) {
    if (name.endsWith('.class') && !(mechanism === 'OAUTHBEARER' && oauthHandler.test(value))) {
      fail(
        key,
        `'${key}' cannot be used: Java classes cannot be loaded; credentials are always verified, so remove it`,
      );
    }
    if (name !== 'sasl.jaas.config') continue;
    const module = loginModuleOf(mechanism ?? '');
    if (module === undefined) {
      fail(key, `'${key}' needs the mechanism: ${key.replace('sasl.jaas', 'plain.sasl.jaas')}`);
    }
    if (parseJaas(value)?.module !== module) fail(key, `'${key}' must be ${jaasForm.replace('MODULE', module)}`);
  }
}

/** Per-mechanism settings take precedence over per-listener settings, as in Kafka. */
function oauthOfListener(
  listener: string,
  general: OauthValues,
  settings: readonly ListenerSaslSetting[],
): OauthConfig {
  const own = settings
    .filter(({ name }) => isOauthKey(name))
    .toSorted((a, b) => Number(a.mechanism !== undefined) - Number(b.mechanism !== undefined));
  return oauthOf({
    listener,
    general,
    own: Object.fromEntries(own.map(({ name, value }) => [name, value])),
    written: new Map(own.map(({ name, key }) => [name, key])),
    jaas: settings.find(({ name, mechanism }) => name === 'sasl.jaas.config' && mechanism === 'OAUTHBEARER'),
  });
}

function plainPasswordsOf(settings: readonly ListenerSaslSetting[]): ReadonlyMap<string, string> | undefined {
  const plain = settings.find(({ name, mechanism }) => name === 'sasl.jaas.config' && mechanism === 'PLAIN');
  if (plain === undefined) return undefined;
  const options = [...(parseJaas(plain.value)?.options ?? [])];
  const users = options
    .filter(([name]) => name.startsWith('user_'))
    .map(([name, password]) => [name.slice(5), password]);
  if (users.length > 0) return new Map(users as [string, string][]);
  return fail(
    plain.key,
    `'${plain.key}' has no users, such as user_alice="password"; without it, PLAIN checks the SCRAM credentials`,
  );
}

function fail(key: string, message: string): never {
  throw new ConfigError(key, message);
}
