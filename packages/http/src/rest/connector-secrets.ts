import { HttpError } from '../http-error.ts';

type ConnectorSettings = Readonly<Record<string, string>>;

const hiddenSecret = '[hidden]';
const secretName =
  /(password|passwd|passphrase|secret|token|authorization|credentials?|jaas\.config|user\.info|(secret|api|access|private|keystore)[._-]?key)$/i;
/** Any header can carry a credential, as `Cookie` and `X-Auth` do. */
const secretHeader = /^http\.header\.(?!(?:content-type|accept|user-agent)$)/i;
/** Secrets inside of a URL, a connection string or a list of headers. */
const embedded =
  /(:\/\/[^/\s:@]*:)([^/\s]+)(?=@)|((?:password|pwd|secret|token|api[_-]?key|signature)=)("[^"]+"|[^&;\s"]+)|((?:authorization|api-key): ?)([^,|\n]+)/gi;
/** A reference to a config provider reveals only where the secret is. */
const reference = /^\$\{\w+:[^}]+\}$/;

export function looksSecret(name: string): boolean {
  return secretName.test(name) || secretHeader.test(name);
}

/** Stands in for the declarations of a plugin that are not available. */
export function mayBeSecret(name: string): boolean {
  return !/^(name|(connector|task)\.class|tasks\.max|topics?|topics\.regex|transforms|(key|value)\.converter)$/.test(
    name,
  );
}

/** The secrets in the settings of a connector, which Connect and the console hide from the cluster's users. */
export class ConnectorSecrets {
  /** The settings without their secrets. */
  readonly shown: ConnectorSettings;
  readonly #settings: ConnectorSettings;
  readonly #secrets: string[] = [];

  /** `isDeclared` tells whether the plugin declares a setting as a password. */
  constructor(settings: ConnectorSettings, isDeclared: (name: string) => boolean) {
    const hide = (secret: string): string => {
      if (secret === '' || reference.test(secret)) return secret;
      this.#secrets.push(secret);
      return hiddenSecret;
    };
    const entries = Object.entries(settings).map(([name, given]) => {
      const value = String(given ?? '');
      const rest = value.replace(
        embedded,
        (_, ...part) => (part[0] ?? part[2] ?? part[4]) + hide(part[1] ?? part[3] ?? part[5]),
      );
      return [name, isDeclared(name) || looksSecret(name) ? hide(value) : rest];
    });
    this.#settings = settings;
    this.#secrets.sort((a, b) => b.length - a.length);
    this.shown = Object.fromEntries(entries);
  }

  /** Removes the secrets from an error. A very short one would occur in most texts. */
  redact(text: string): string {
    return this.#secrets.reduce(
      (rest, secret) => (secret.length < 4 ? rest : rest.replaceAll(secret, hiddenSecret)),
      text,
    );
  }

  /** Puts the secrets back into the values that the user has not changed. */
  restore(edited: ConnectorSettings): ConnectorSettings {
    const entries = Object.entries(edited).map(([name, value]) => {
      if (value === this.shown[name]) return [name, this.#settings[name]];
      if (!value.includes(hiddenSecret)) return [name, value];
      throw new HttpError(400, `${name} has changed, so replace ${hiddenSecret} in it with the secret`);
    });
    return Object.fromEntries(entries);
  }
}
