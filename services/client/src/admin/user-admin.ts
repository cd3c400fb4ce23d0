import {
  isScramMechanism,
  saltPassword,
  scramIterations,
  scramMechanismNames,
  scramMechanisms,
  scramSaltBytes,
} from '@naru/kafka-protocol';
import { type broker, brokerMethods } from '@naru/rpc';
import type { Cluster } from '../cluster/cluster.ts';
import { errorFromCode } from '../errors-from-wire.ts';
import { isListOf, isObject, isText, mustBe } from '../usage.ts';
import { sendToAnyBroker, type TimeLimit } from './call-runner.ts';
import { toError } from './conversions.ts';
import { checkFields } from './ignored-arguments.ts';
import type { ScramCredentialAlteration, UserOutcome, UserScramCredentials } from './user-results.ts';

const form = "[{ user: 'alice', mechanism: 'SCRAM-SHA-256', password: '…' }]";

/** Admin calls for users. Any broker can handle them. */
export class UserAdmin {
  readonly #cluster: Cluster;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  /** Passwords are hashed here and never leave this process. */
  async alter(changes: readonly ScramCredentialAlteration[], limit: TimeLimit): Promise<UserOutcome[]> {
    const isValid = isListOf(isObject, changes) && changes.every(isAlteration);
    mustBe(isValid, `alterUserScramCredentials takes a list of changes: ${form}`);
    checkFields('alterUserScramCredentials', changes, ['user', 'mechanism', 'password', 'iterations']);
    mustBe(
      changes.every((change) => change.password !== undefined || !('password' in change)),
      "the 'password' of a change is undefined; to delete a credential, omit the field",
    );
    const request = { alterations: changes.map((change) => this.#toWire(change)) };
    const { users } = await sendToAnyBroker(this.#cluster, brokerMethods.alterUserScramCredentials, request, limit);
    return users.map(({ user, errorCode, errorMessage }) => ({ user, error: toError(errorCode, errorMessage) }));
  }

  async describe(users: readonly string[], limit: TimeLimit): Promise<UserScramCredentials[]> {
    mustBe(isListOf(isText, users), "describeUserScramCredentials takes a list of names: ['alice']");
    const response = await sendToAnyBroker(
      this.#cluster,
      brokerMethods.describeUserScramCredentials,
      { users: [...users] },
      limit,
    );
    if (response.errorCode !== 0) throw errorFromCode(response.errorCode, response.errorMessage);
    return response.users.map(({ user, errorCode, errorMessage, credentials }) => ({
      user,
      error: toError(errorCode, errorMessage),
      credentials: credentials.flatMap(({ mechanism, iterations }) =>
        scramMechanismNames
          .filter((name) => scramMechanisms[name].type === mechanism)
          .map((name) => ({ mechanism: name, iterations })),
      ),
    }));
  }

  #toWire(change: ScramCredentialAlteration): broker.ScramAlteration {
    const { user, mechanism, password, iterations = scramIterations.min } = change;
    const { type } = scramMechanisms[mechanism];
    const none = new Uint8Array();
    if (password === undefined) {
      return { user, mechanism: type, remove: true, iterations: 0, salt: none, saltedPassword: none };
    }
    const salt = this.#cluster.runtime.random.nextBytes(scramSaltBytes);
    // The broker rejects iteration counts outside this range, and hashing with a very large count could take minutes.
    const isAllowed = iterations >= scramIterations.min && iterations <= scramIterations.max;
    const saltedPassword = isAllowed ? saltPassword(mechanism, password, { salt, iterations }) : none;
    return { user, mechanism: type, remove: false, iterations, salt, saltedPassword };
  }
}

function isAlteration({ user, mechanism, password, iterations }: ScramCredentialAlteration): boolean {
  const isPassword = password === undefined || (isText(password) && password !== '');
  return (
    isText(user) &&
    isScramMechanism(mechanism) &&
    isPassword &&
    (iterations === undefined || Number.isInteger(iterations))
  );
}
