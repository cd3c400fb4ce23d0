import { createHash, timingSafeEqual } from 'node:crypto';
import { readFileSync, statSync } from 'node:fs';
import { ConfigError, parseProperties } from '@naru/config';
import type { Logger } from '@naru/observability';
import { HttpError } from '../http-error.ts';
import type { RestValues } from './rest-settings.ts';

/** Checks the `Authorization` header against a file of users and a bearer token. */
export class Authentication {
  readonly #file: string | undefined;
  readonly #token: string | undefined;
  readonly #logger: Pick<Logger, 'error'>;
  #users: ReadonlyMap<string, string> = new Map();
  #stamp = '';

  /** Throws `ConfigError` if the file of users cannot be read. */
  constructor(values: RestValues, logger: Pick<Logger, 'error'>) {
    this.#file = values['rest.users.file'];
    this.#token = values['rest.bearer.token']?.trim();
    this.#logger = logger;
    // An unset variable in a template must not open the API.
    for (const key of ['rest.users.file', 'rest.bearer.token'] as const) {
      if (values[key]?.trim() === '')
        throw new ConfigError(key, `'${key}' is empty: set a value or remove the setting`);
    }
    const problem = this.#refresh();
    if (problem !== undefined) throw new ConfigError('rest.users.file', problem);
  }

  get isRequired(): boolean {
    return this.#file !== undefined || this.#token !== undefined;
  }

  /** Returns the name of the caller. Fails with status 401. */
  authenticate(authorization = ''): string {
    if (!this.isRequired) return 'ANONYMOUS';
    const [, scheme = '', value = ''] = /^(bearer|basic) +(\S+)$/i.exec(authorization) ?? [];
    if (scheme.toLowerCase() === 'bearer' && matches(value, this.#token)) return 'rest.bearer.token';
    if (scheme.toLowerCase() === 'basic') {
      const problem = this.#refresh();
      if (problem !== undefined) this.#logger.error({}, `${problem}; no user can authenticate`);
      const [, user = '', password = ''] = /^([^:]*):(.*)$/s.exec(Buffer.from(value, 'base64').toString()) ?? [];
      if (matches(password, this.#users.get(user))) return user;
    }
    const challenge = [this.#file && 'Basic realm="REST API"', this.#token && 'Bearer'].filter(Boolean).join(', ');
    const message = scheme === '' ? 'This request needs authentication' : 'The credentials are not valid';
    throw new HttpError(401, message, { 'www-authenticate': challenge });
  }

  /** Reads the file if it has changed. Returns a new problem, which never quotes the file. */
  #refresh(): string | undefined {
    if (this.#file === undefined) return undefined;
    const previous = this.#stamp;
    try {
      const { ino, size, ctimeMs } = statSync(this.#file);
      this.#stamp = `${ino} ${size} ${ctimeMs}`;
      if (this.#stamp === previous) return undefined;
      this.#users = new Map(Object.entries(parseProperties(readFileSync(this.#file))));
      return undefined;
    } catch (error) {
      this.#users = new Map();
      this.#stamp = (error as NodeJS.ErrnoException).code ?? 'it is not a properties file';
      return this.#stamp === previous ? undefined : `cannot read the users in ${this.#file}: ${this.#stamp}`;
    }
  }
}

/** Takes the same time for any expected value. A missing or empty secret matches nothing. */
function matches(given: string, expected: string | undefined): boolean {
  const digestOf = (text: string): Buffer => createHash('sha256').update(text).digest();
  return timingSafeEqual(digestOf(given), digestOf(expected ?? '')) && Boolean(expected);
}
