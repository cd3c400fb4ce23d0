import type { Clock, Timers } from './clock.ts';
import type { DescriptorBudget } from './descriptors/descriptor-budget.ts';
import type { Disk } from './disk.ts';
import type { Address, Network } from './network.ts';
import type { ObjectStoreAccess } from './object-store/object-store.ts';
import type { Random } from './random.ts';
import type { StoreFactory } from './store.ts';
import type { Workers } from './workers/task.ts';

type Pbkdf2 = (password: string, salt: Uint8Array, iterations: number, bytes: number, digest: string) => Uint8Array;

/**
 * Everything that a node uses from its environment. It is passed to `createBroker(runtime, config)` and
 * `createCoordinator(runtime, config)`. `main.ts` passes the real runtime (`@naru/runtime/node`), and simulations pass
 * a seeded runtime (`@naru/runtime/simulated`) to the same code.
 */
export interface Runtime extends ObjectStoreAccess {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly disk: Disk;
  readonly stores: StoreFactory;
  readonly network: Network;
  /**
   * Looks up the host names of peers in the background, so that `network.connect` does not wait for the DNS when a
   * failover needs one of them. It can be called often, because it repeats only old lookups. The signal withdraws the
   * lookups that have not begun. One that has begun delays the exit of the process.
   */
  readonly resolveAhead?: (peers: Iterable<Address>, signal?: AbortSignal, addressAgeMsMax?: number) => void;
  /** Equal for all processes that share a kernel, and with it a wall clock. Read it with `hostIdOf`. */
  readonly machineId?: string | undefined;
  /** Read it with `workersOf`, which runs tasks on the event loop if it is absent. */
  readonly workers?: Workers;
  /** Set by simulations, because Node's thread pool would return a hash at an arbitrary simulated time. */
  readonly pbkdf2?: Pbkdf2 | undefined;
  /** Set by `withDescriptorBudget`. Without it, files and connections are not limited. */
  readonly descriptors?: DescriptorBudget;
  /** Set by simulations, so that short runs exceed the caches and pages whose sizes are not settings. */
  readonly hasTinyLimits?: boolean;
}
