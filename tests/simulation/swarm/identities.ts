import { encryptedRuntime, type Runtime } from '@naru/runtime';
import { CertificateAuthority, type KeyPair } from '@naru/runtime/certificates';

/** Port of the listener for clients with a certificate. */
export const provenPort = 9094;

const always = { fromMs: 0, untilMs: Date.UTC(2099, 0) };

/**
 * The identities of the nodes in a run. The simulated network passes certificate subjects along without cryptography.
 */
export class Identities {
  readonly #authority = new CertificateAuthority('Simulation');

  /** Brokers authenticate to each other, and use ACLs to authorize clients that have a certificate. */
  settingsOf(host: string): Readonly<Record<string, string>> {
    const { certificate, key } = this.#issue(host);
    return {
      listeners: `PLAINTEXT://${host}:9092,INTERNAL://${host}:9093,PROVEN://${host}:${provenPort}`,
      'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,INTERNAL:SSL,PROVEN:SSL',
      'ssl.client.auth': 'required',
      'ssl.keystore.type': 'PEM',
      'ssl.keystore.certificate.chain': certificate,
      'ssl.keystore.key': key,
      'ssl.truststore.type': 'PEM',
      'ssl.truststore.certificates': this.#authority.certificate,
      'broker.principals': 'User:CN=b{id}',
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      // The other clients of the run have no certificates.
      'super.users': 'User:ANONYMOUS',
      'network.trusted': 'true',
    };
  }

  /** Connects as `User:CN=name`. */
  runtimeOf(name: string, runtime: Runtime): Runtime {
    const settings = { ...this.#issue(name), authorities: this.#authority.certificate };
    return encryptedRuntime(runtime, () => settings);
  }

  #issue(name: string): KeyPair {
    return this.#authority.issue({ subject: [['CN', name]], names: [name], ...always });
  }
}
