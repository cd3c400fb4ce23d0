import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { accessKey } from '../s3-server.ts';
import { repository, type Secret } from './manifests.ts';

const nodes = [1, 2, 3] as const;
export const services = ['connect', 'schema-registry'] as const;

/** The Secrets of a secured cluster in the namespace `naru`, created as described in docs/operations/kubernetes.md. */
export class ClusterSecrets {
  readonly password = randomBytes(24).toString('hex');
  readonly metricsToken = randomBytes(24).toString('hex');
  readonly #folder = mkdtempSync(join(tmpdir(), 'naru-secrets-'));

  constructor() {
    this.renew();
  }

  /** Issues new certificates from the same CA. */
  renew(): void {
    for (const kind of ['coordinator', 'broker']) {
      for (const node of nodes) rmSync(join(this.#folder, `naru-${kind}-${node}.pem`), { force: true });
    }
    const names = nodes.flatMap((node) => [
      `naru-coordinator-${node}=naru-coordinator-${node}.naru-coordinators`,
      `naru-broker-${node}=naru-broker-${node}.naru-brokers.naru.svc,naru,broker-${node}.logs.example.com`,
    ]);
    names.push(
      'connect=naru-connect,naru-connect-1.naru-workers,naru-connect-2.naru-workers',
      'schema-registry=naru-schema-registry',
    );
    const script = join(repository, 'deploy/certificates.sh');
    execFileSync(script, [this.#folder, ...names], { stdio: ['ignore', 'ignore', 'inherit'] });
  }

  get manifests(): readonly Secret[] {
    return [
      this.#certificatesOf('coordinator'),
      this.#certificatesOf('broker'),
      secretOf('naru-admin', { password: this.password }),
      secretOf('naru-metrics', { token: this.metricsToken }),
      secretOf('naru-backup', {
        credentials: `[default]\naws_access_key_id=${accessKey.id}\naws_secret_access_key=${accessKey.secret}\n`,
      }),
      ...services.map((service) =>
        secretOf(`naru-${service}`, {
          'ca.pem': readFileSync(join(this.#folder, 'ca.pem'), 'utf8'),
          'service.pem': readFileSync(join(this.#folder, `${service}.pem`), 'utf8'),
          password: `${this.password}\n`,
          'users.properties': `admin=${this.password}\n`,
        }),
      ),
    ];
  }

  remove(): void {
    rmSync(this.#folder, { recursive: true, force: true });
  }

  #certificatesOf(kind: string): Secret {
    const files = ['ca.pem', ...nodes.map((node) => `naru-${kind}-${node}.pem`)];
    const texts = files.map((file) => [file, readFileSync(join(this.#folder, file), 'utf8')]);
    return secretOf(`naru-${kind}-certificates`, Object.fromEntries(texts));
  }
}

function secretOf(name: string, stringData: Secret['stringData']): Secret {
  return { apiVersion: 'v1', kind: 'Secret', metadata: { name }, stringData };
}
