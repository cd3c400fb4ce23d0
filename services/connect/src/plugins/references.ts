import { readFileSync } from 'node:fs';
import process from 'node:process';
import { ConfigError, resolveProviders } from '@naru/config';
import type { Properties } from '../api/plugin.ts';
import type { Secrets } from './secrets.ts';

const references = /\$\{([^}:]*):[^}]*\}/g;
const sources = { readFile: (path: string): Uint8Array => readFileSync(path), environment: process.env };

/** Resolves references such as `${file:PATH:KEY}` with the worker's `config.providers`. */
export class References {
  readonly #settings: Properties;
  readonly #names: readonly string[];

  /** Throws a `ConfigError` for invalid providers. */
  constructor(worker: Properties) {
    this.#settings = Object.fromEntries(Object.entries(worker).filter(([key]) => key.startsWith('config.providers')));
    this.#names = (worker['config.providers'] ?? '').split(',').map((name) => name.trim());
    resolveProviders(this.#settings, sources);
  }

  /** Adds the resolved values and all recognizable passwords to `secrets`. A key with a problem keeps its text. */
  resolve(written: Properties, secrets: Secrets): { values: Properties; problems: readonly ConfigError[] } {
    const problems: ConfigError[] = [];
    const entries = Object.entries(written).map(([key, text]) => {
      try {
        const value = text.replace(references, (reference, name) => this.#valueOf(key, reference, name, secrets));
        secrets.addSetting(key, value);
        return [key, value];
      } catch (error) {
        if (!(error instanceof ConfigError)) throw error;
        problems.push(error);
        return [key, text];
      }
    });
    return { values: Object.fromEntries(entries), problems };
  }

  #valueOf(key: string, reference: string, provider: string, secrets: Secrets): string {
    // A connector must not be able to replace the worker's providers or their restrictions.
    if (key.startsWith('config.providers')) return reference;
    if (this.#names.includes(provider)) {
      const value = resolveProviders({ ...this.#settings, [key]: reference }, sources)[key] as string;
      secrets.add(value);
      return value;
    }
    // Connectors use the same notation for their own templates.
    if (!['file', 'dir', 'env'].includes(provider)) return reference;
    throw new ConfigError(
      key,
      `'${key}' refers to the provider '${provider}': add it to the worker's 'config.providers'`,
    );
  }
}

export function hasReference(text: string | undefined): boolean {
  return text !== undefined && text.search(references) >= 0;
}
