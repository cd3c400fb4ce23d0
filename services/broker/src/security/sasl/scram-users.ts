import { createHmac } from 'node:crypto';
import {
  type ScramCredential,
  type ScramMechanism,
  scramIterations,
  scramMechanisms,
  scramSaltBytes,
} from '@naru/kafka-protocol';
import type { UserImage } from '../../metadata/user-image.ts';

/** The users of the cluster in the current metadata. */
export interface UserDirectory {
  readonly users: ReadonlyMap<string, UserImage>;
  /** A secret that all brokers share and no client can read. */
  readonly userSecret: string | undefined;
}

export interface FoundUser {
  readonly credential: ScramCredential;
  /** False if the user does not exist, in which case no password matches the credential. */
  readonly isUser: boolean;
}

/** The properties of a credential that a client can observe. */
interface Shape {
  readonly saltBytes: number;
  readonly iterations: number;
  /** The cumulative share of all users, from 0 to 1, that have this shape or an earlier shape. */
  readonly upTo: number;
}

const usualShape: Shape = { saltBytes: scramSaltBytes, iterations: scramIterations.min, upTo: 1 };

/** Finds the credentials of users, and generates a fake credential for every unknown name. */
export class ScramUsers {
  readonly #directory: () => UserDirectory;
  /** By mechanism, for one state of the metadata. */
  #shapes: { readonly users: UserDirectory['users']; readonly byMechanism: Map<ScramMechanism, readonly Shape[]> } = {
    users: new Map(),
    byMechanism: new Map(),
  };

  constructor(directory: () => UserDirectory) {
    this.#directory = directory;
  }

  find(mechanism: ScramMechanism, user: string): FoundUser {
    const directory = this.#directory();
    const credential = directory.users.get(user)?.credentials.get(mechanism);
    // Generated for known users too, so that both cases take the same time.
    const invented = this.#invent(directory, mechanism, user);
    return credential === undefined ? { credential: invented, isUser: false } : { credential, isUser: true };
  }

  /**
   * The fake credential for a name is the same on all brokers. Its salt length and iteration count follow the
   * distribution among real users.
   */
  #invent({ users, userSecret = '' }: UserDirectory, mechanism: ScramMechanism, user: string): ScramCredential {
    const bytes = createHmac('sha512', userSecret).update(`${mechanism}:${user}`).digest();
    const place = bytes.readUInt32BE(bytes.length - 4) / 2 ** 32;
    const shapes = this.#shapesOf(users, mechanism);
    const { saltBytes, iterations } = shapes.find(({ upTo }) => place < upTo) ?? usualShape;
    const key = bytes.subarray(0, scramMechanisms[mechanism].keyBytes);
    return { salt: bytes.subarray(0, saltBytes), iterations, storedKey: key, serverKey: key };
  }

  #shapesOf(users: UserDirectory['users'], mechanism: ScramMechanism): readonly Shape[] {
    if (this.#shapes.users !== users) this.#shapes = { users, byMechanism: new Map() };
    const known = this.#shapes.byMechanism.get(mechanism);
    if (known !== undefined) return known;
    const shapes = shapesOf(users, mechanism);
    this.#shapes.byMechanism.set(mechanism, shapes);
    return shapes;
  }
}

function shapesOf(users: UserDirectory['users'], mechanism: ScramMechanism): readonly Shape[] {
  const counts = new Map<number, number>();
  let total = 0;
  for (const { credentials } of users.values()) {
    const credential = credentials.get(mechanism);
    if (credential === undefined) continue;
    const key = credential.iterations * 1_000 + credential.salt.length;
    counts.set(key, (counts.get(key) ?? 0) + 1);
    total++;
  }
  let count = 0;
  // Sorted so that the order is the same on all brokers, regardless of the order of their users.
  return [...counts]
    .toSorted(([a], [b]) => a - b)
    .map(([key, times]) => {
      count += times;
      return { saltBytes: key % 1_000, iterations: Math.floor(key / 1_000), upTo: count / total };
    });
}
