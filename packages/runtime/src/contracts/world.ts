import type { Runtime } from '../runtime.ts';
import type { TlsSettings } from '../tls.ts';

/**
 * The environment of a contract test, created for each test. The real environment waits in real time, and the simulated
 * environment advances virtual time. The same tests run in both.
 */
export interface World {
  readonly runtime: Runtime;
  /** A host name on which the runtime's network can listen and be reached. */
  readonly host: string;
  /** An empty directory. */
  readonly directory: string;
  /** Lets time pass until the promise settles; returns its value or throws its error. */
  settle<Value>(promise: Promise<Value>): Promise<Value>;
  /** Lets this many milliseconds pass. */
  pass(durationMs: number): Promise<void>;
  /** Returns settings with a certificate that is issued for the test. */
  tls(identity: TestIdentity): TlsSettings;
  dispose(): Promise<void>;
}

export interface TestIdentity {
  /** The name of the CA that signs the certificate. */
  readonly authority: string;
  /** The name of the CA that this endpoint trusts. */
  readonly trusts: string;
  /** The subject is `CN=<name>,O=Test`. Without a name there is no certificate. */
  readonly name?: string;
  readonly hosts?: readonly string[];
}

export type MakeWorld = () => Promise<World>;
