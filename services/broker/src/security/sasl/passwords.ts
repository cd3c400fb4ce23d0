import { createHmac, pbkdf2, randomBytes, timingSafeEqual } from 'node:crypto';
import { promisify } from 'node:util';
import { type ScramMechanism, sameBytes, scramKeys, scramMechanismNames, scramMechanisms } from '@naru/kafka-protocol';
import type { Runtime } from '@naru/runtime';
import type { PasswordCheck } from './plain-exchange.ts';
import type { ScramUsers } from './scram-users.ts';

/**
 * The maximum number of passwords that wait to be hashed. At one millisecond each, the last password waits for about a
 * second.
 */
const waitingMax = 1_000;

/** Checks the passwords of a `sasl.jaas.config`. */
export function checkListedPasswords(passwords: ReadonlyMap<string, string>): PasswordCheck {
  const key = randomBytes(32);
  const digest = (text: string): Buffer => createHmac('sha256', key).update(text).digest();
  const digests = new Map(Array.from(passwords, ([user, password]) => [user, digest(password)]));
  const impossible = randomBytes(32);
  return (user, password) => timingSafeEqual(digest(password), digests.get(user) ?? impossible);
}

/**
 * Checks passwords against the users' SCRAM credentials. Passwords are hashed one at a time, because hashing takes
 * milliseconds on a thread that disk I/O also needs.
 */
export function checkScramPasswords(
  users: ScramUsers,
  { mechanism, pbkdf2: ofRuntime }: Pick<Runtime, 'pbkdf2'> & { readonly mechanism?: ScramMechanism } = {},
): PasswordCheck {
  const hashPassword = ofRuntime ?? promisify(pbkdf2);
  const isValid = async (user: string, password: string, name = mechanismOf(users, user)): Promise<boolean> => {
    const { credential, isUser } = users.find(name, user);
    const { keyBytes, digest } = scramMechanisms[name];
    const salted = await hashPassword(password, credential.salt, credential.iterations, keyBytes, digest);
    return sameBytes(scramKeys(name, salted).storedKey, credential.storedKey) && isUser;
  };
  let last: Promise<unknown> = Promise.resolve();
  let waitingCount = 0;
  return async (user, password) => {
    if (waitingCount >= waitingMax) return false;
    waitingCount++;
    const result = last.then(() => isValid(user, password, mechanism));
    last = result.catch(() => {});
    return result.finally(() => {
      waitingCount--;
    });
  };
}

/** The first mechanism for which the user has a credential. */
function mechanismOf(users: ScramUsers, user: string): ScramMechanism {
  const [first] = scramMechanismNames;
  return scramMechanismNames.find((name) => users.find(name, user).isUser) ?? (first as ScramMechanism);
}
