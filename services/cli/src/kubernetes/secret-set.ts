import type { Kubectl, KubernetesObject } from './kubectl.ts';
import { report } from './waiting.ts';

/** Some Secrets of a namespace, as they were when the command began. */
export class SecretSet {
  readonly #kubectl: Kubectl;
  readonly #secrets: ReadonlyMap<string, KubernetesObject>;

  private constructor(kubectl: Kubectl, secrets: readonly KubernetesObject[]) {
    this.#kubectl = kubectl;
    this.#secrets = new Map(secrets.map((secret) => [secret.metadata.name, secret]));
  }

  static async read(kubectl: Kubectl, names: readonly string[]): Promise<SecretSet> {
    return new SecretSet(kubectl, await kubectl.get('secrets', ...names));
  }

  keysOf(name: string): string[] {
    return Object.keys(this.#secrets.get(name)?.data ?? {});
  }

  get(name: string, key: string): Buffer | undefined {
    if (!this.keysOf(name).includes(key)) return undefined;
    return Buffer.from(this.#secrets.get(name)?.data?.[key] ?? '', 'base64');
  }

  /** Keeps all other entries. Fails if the Secret has been created or changed since it was read. */
  async update(name: string, entries: ReadonlyMap<string, Buffer>): Promise<void> {
    const changed = [...entries].filter(([key, value]) => !this.get(name, key)?.equals(value));
    if (changed.length === 0) return report(`secret/${name} unchanged`);
    const old = this.#secrets.get(name);
    const data = {
      ...old?.data,
      ...Object.fromEntries(changed.map(([key, value]) => [key, value.toString('base64')])),
    };
    const secret = { apiVersion: 'v1', kind: 'Secret', metadata: { name }, ...old, data };
    await this.#kubectl.call([old === undefined ? 'create' : 'replace', '-f', '-'], secret);
    report(`secret/${name} ${old === undefined ? 'created' : 'updated'}: ${changed.map(([key]) => key).join(', ')}`);
  }
}
