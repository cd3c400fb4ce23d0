import {
  apis,
  errorCodes,
  type KafkaErrorName,
  type ScramMechanism,
  scramIterations,
  scramKeys,
  scramMechanismNames,
  scramMechanisms,
  scramSaltBytesMax,
} from '@naru/kafka-protocol';
import { type broker, brokerMethods, controllerMethods } from '@naru/rpc';
import { groupBy } from '@naru/runtime';
import type { Controller } from '../../controller/controller.ts';
import { type Refusal, refuse } from '../../controller/core/refusal.ts';
import type { ConfigChange } from '../../controller/core/topic-config-change.ts';
import { planAlterUser } from '../../controller/core/user-change.ts';
import type { ControllerCall } from '../../controller/forwarder.ts';
import type { MetadataImage } from '../../metadata/metadata-image.ts';
import { formatCredential } from '../../metadata/user-image.ts';
import { theCluster } from '../authorization/access.ts';
import { errorFields, wholeRequest } from '../authorization/acl-rule.ts';
import { need } from '../authorization/required-acls.ts';
import { defineApi } from '../define-api.ts';
import { orNull } from '../kafka/wire-values.ts';
import { admitSettings } from '../limits/growth.ts';
import { largeCost } from '../limits/request-costs.ts';
import type { RequestDependencies } from '../request-dependencies.ts';
import {
  asController,
  awaitVisibleBriefly,
  changeEach,
  controllerTimeout,
  deadlineOf,
  duplicatesOf,
} from './admin-dependencies.ts';

const noCredential = { iterations: 0, salt: new Uint8Array(), saltedPassword: new Uint8Array() } as const;

const alterCall: ControllerCall<broker.AlterUserScramCredentialsRequest, broker.AlterUserScramCredentialsResponse> = {
  method: controllerMethods.alterUserScramCredentials,
  answer: alterScramCredentialsAtController,
  isNotController: ({ users }) => users.some(({ errorCode }) => errorCode === errorCodes.NOT_CONTROLLER),
};

export const alterUserScramCredentialsApi = defineApi(brokerMethods.alterUserScramCredentials, {
  cost: largeCost,
  // A denial is reported for each user in the request, as in Kafka.
  rule: wholeRequest(
    [need('alter', 'cluster')],
    () => theCluster,
    ({ error, message }, request) => ({ users: usersOf(request).map((user) => resultOf(user, error, message)) }),
  ),
  admit: admitSettings(({ alterations }) => alterations.filter(({ remove }) => !remove)),
  handle: alterScramCredentials,
  atController: alterCall,
  audit: (_, { users }) => users.map(({ user, errorCode }) => ({ user, errorCode })),
}).withKafka(apis.alterUserScramCredentials, [0, 0], async ({ deletions, upsertions }, { call }) => {
  const alterations = [
    ...deletions.map(({ name: user, mechanism }) => ({ user, mechanism, remove: true, ...noCredential })),
    ...upsertions.map(({ name: user, ...credential }) => ({ user, remove: false, ...credential })),
  ];
  const { users } = await call({ alterations });
  return {
    results: users.map(({ errorMessage, ...result }) => ({ ...result, errorMessage: orNull(errorMessage) })),
  };
});

export const describeUserScramCredentialsApi = defineApi(brokerMethods.describeUserScramCredentials, {
  cost: largeCost,
  rule: wholeRequest(
    [need('describe', 'cluster')],
    () => theCluster,
    (refusal) => ({ users: [], ...errorFields(refusal) }),
  ),
  handle: describeScramCredentials,
  audit: 'none',
}).withKafka(apis.describeUserScramCredentials, [0, 0], async ({ users }, { call, deps }) => {
  const requested = { users: (users ?? []).map(({ name }) => name) };
  const described = await call(requested);
  const distinct = new Map(described.users.map((result) => [result.user, result]));
  const results = await deps.scheduler.collect([...distinct.values()], ({ errorMessage, credentials, ...result }) => ({
    ...result,
    errorMessage: orNull(errorMessage),
    credentialInfos: credentials,
  }));
  return { errorCode: described.errorCode, errorMessage: orNull(described.errorMessage), results };
});

const noError = { errorCode: errorCodes.NONE, errorMessage: '' } as const;
const timeoutMs = 30_000;
const secretBytes = 32;

/** Sets and removes the SCRAM credentials of users (KIP-554). Responds when this broker accepts the new credentials. */
async function alterScramCredentials(
  { admin: deps, scheduler }: RequestDependencies,
  request: broker.AlterUserScramCredentialsRequest,
): Promise<broker.AlterUserScramCredentialsResponse> {
  const deadlineMs = deadlineOf(deps.clock, timeoutMs);
  const secret = deps.random.nextBytes(secretBytes);
  const forwarded = await deps.forwarder.forward(alterCall, { ...request, secret }, deadlineMs);
  if (!forwarded.ok) {
    const { error, message } = controllerTimeout;
    return { users: usersOf(request).map((user) => resultOf(user, error, message)) };
  }
  const { response } = forwarded;
  const alterations = groupBy(request.alterations, ({ user }) => user);
  const done = response.users.filter(({ errorCode }) => errorCode === errorCodes.NONE);
  const changes = await scheduler.collect(done, ({ user }) => ({
    user,
    change: changeOf(alterations.get(user) ?? []),
  }));
  await awaitVisibleBriefly(deps, deadlineMs, (image) =>
    changes.every(({ user, change }) => hasChanged(image, user, change)),
  );
  return response;
}

function usersOf({ alterations }: broker.AlterUserScramCredentialsRequest): readonly string[] {
  return [...new Set(alterations.map(({ user }) => user))];
}

function hasChanged(image: MetadataImage, user: string, { set, remove }: ConfigChange): boolean {
  const config = image.users.get(user)?.config;
  return [...set].every(([name, value]) => config?.get(name) === value) && !remove.some((name) => config?.has(name));
}

/** Runs on the controller. */
async function alterScramCredentialsAtController(
  controller: Controller,
  request: broker.AlterUserScramCredentialsRequest,
): Promise<broker.AlterUserScramCredentialsResponse> {
  const users = await changeEach([...groupBy(request.alterations, (one) => one.user)], async ([user, alterations]) => {
    const result = await asController<{ readonly ok: true }>(controller, (term) =>
      term.change(({ image }, guard, isRepeat) => {
        // A repeated removal finds nothing, because the first attempt was successful.
        const checked = isRepeat ? alterations.filter(({ remove }) => !remove) : alterations;
        return (
          problemOf(image, checked) ??
          planAlterUser(image, user, changeOf(alterations), { guard, secret: request.secret ?? new Uint8Array() })
        );
      }),
    );
    return result.ok ? resultOf(user, 'NONE', '') : resultOf(user, result.error, result.message);
  });
  return { users };
}

/** Validates the alterations of one user as Kafka does. */
function problemOf(image: MetadataImage, alterations: readonly broker.ScramAlteration[]): Refusal | undefined {
  const mechanisms = alterations.map(({ mechanism }) => mechanism);
  if (new Set(mechanisms).size < mechanisms.length) {
    return refuse('DUPLICATE_RESOURCE', 'A user credential cannot be altered twice in the same request.');
  }
  for (const alteration of alterations) {
    if (alteration.user === '') return refuse('UNACCEPTABLE_CREDENTIAL', 'Username must not be empty.');
    const found = alteration.remove ? problemOfRemoval(image, alteration) : problemOfCredential(alteration);
    if (found !== undefined) return found;
  }
  return undefined;
}

function problemOfRemoval(image: MetadataImage, { user, mechanism }: broker.ScramAlteration): Refusal | undefined {
  const name = mechanismOf(mechanism);
  if (name === undefined) return refuse('UNSUPPORTED_SASL_MECHANISM', 'Unknown SCRAM mechanism.');
  if (image.users.get(user)?.credentials.has(name)) return undefined;
  return refuse('RESOURCE_NOT_FOUND', 'Attempt to delete a user credential that does not exist.');
}

function problemOfCredential(alteration: broker.ScramAlteration): Refusal | undefined {
  const { user, mechanism, iterations, salt, saltedPassword } = alteration;
  const name = mechanismOf(mechanism);
  if (name === undefined) return refuse('UNSUPPORTED_SASL_MECHANISM', 'Unknown SCRAM mechanism.');
  const unacceptable = (message: string): Refusal => refuse('UNACCEPTABLE_CREDENTIAL', message);
  const { min, max } = scramIterations;
  if (!user.isWellFormed() || user.includes('\0')) return unacceptable('Username must be text without NUL.');
  if (iterations < min) return unacceptable(`Too few iterations: ${iterations}; at least ${min} are needed.`);
  if (iterations > max) return unacceptable(`Too many iterations: ${iterations}; at most ${max} are allowed.`);
  if (salt.length === 0 || salt.length > scramSaltBytesMax) {
    return unacceptable(`The salt must have 1 to ${scramSaltBytesMax} bytes.`);
  }
  const { keyBytes } = scramMechanisms[name];
  return saltedPassword.length === keyBytes
    ? undefined
    : unacceptable(`A salted password for ${name} must have ${keyBytes} bytes.`);
}

/** The alterations as settings of the user. */
function changeOf(alterations: readonly broker.ScramAlteration[]): ConfigChange {
  const set = new Map<string, string>();
  const remove: string[] = [];
  for (const { mechanism, remove: isRemoval, salt, saltedPassword, iterations } of alterations) {
    const name = mechanismOf(mechanism);
    if (name === undefined) continue;
    if (isRemoval) remove.push(name);
    else set.set(name, formatCredential({ ...scramKeys(name, saltedPassword), salt, iterations }));
  }
  return { set, remove };
}

function mechanismOf(type: number): ScramMechanism | undefined {
  return scramMechanismNames.find((name) => scramMechanisms[name].type === type);
}

function resultOf(user: string, error: KafkaErrorName, errorMessage: string): broker.UserResult {
  return { user, errorCode: errorCodes[error], errorMessage };
}

/** Lists the mechanisms and iteration counts of each user's credentials, without any secrets. */
async function describeScramCredentials(
  { admin: { publisher }, scheduler }: RequestDependencies,
  { users: requested }: broker.DescribeUserScramCredentialsRequest,
): Promise<broker.DescribeUserScramCredentialsResponse> {
  const { users } = publisher.image;
  const all = (): string[] => [...users.keys()].filter((name) => users.get(name)?.credentials.size);
  const names = requested.length === 0 ? all().sort() : requested;
  const twice = duplicatesOf(requested);
  return {
    ...noError,
    users: await scheduler.collect(names, (user): broker.UserScramCredentials => {
      if (twice.has(user)) {
        const message = 'Cannot describe SCRAM credentials for the same user twice in a single request.';
        return { ...resultOf(user, 'DUPLICATE_RESOURCE', message), credentials: [] };
      }
      const credentials = [...(users.get(user)?.credentials ?? [])].map(([name, { iterations }]) => ({
        mechanism: scramMechanisms[name].type,
        iterations,
      }));
      const message = 'Attempt to describe a user credential that does not exist.';
      const isMissing = credentials.length === 0;
      return { ...resultOf(user, isMissing ? 'RESOURCE_NOT_FOUND' : 'NONE', isMissing ? message : ''), credentials };
    }),
  };
}
