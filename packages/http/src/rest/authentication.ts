import { readFileSync, statSync } from 'node:fs';
import { ConfigError, parseProperties } from '@naru/config';
import type { Logger } from '@naru/observability';
import { credentialsIn, isSecret } from '../credentials.ts';
import { HttpError } from '../http-error.ts';
import { type Brokers, ClusterUsers } from './cluster-users.ts';
import type { RestValues } from './rest-settings.ts';
import { type RestUser, unrestrictedUser } from './rest-user.ts';

/** Checks the `Authorization` header against a file of users, a bearer token and the cluster's users. */
export class Authentication {
  readonly #file: string | undefined;
  readonly #token: string | undefined;
  readonly #logger: Pick<Logger, 'error'>;
  readonly #cluster: ClusterUsers | undefined;
  #users: ReadonlyMap<string, string> = new Map();
  #stamp = '';

  /** Throws `ConfigError` if the file of users cannot be read. */
  constructor(values: RestValues, logger: Pick<Logger, 'error'>, brokers: Brokers | undefined) {
    this.#cluster = values['rest.cluster.users.enable'] && brokers ? new ClusterUsers(brokers, logger) : undefined;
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
    return this.#file !== undefined || this.#token !== undefined || this.#cluster !== undefined;
  }

  /** Fails with status 401, or with 503 if the brokers are needed and cannot be asked. */
  async authenticate(authorization: string | undefined, host: string): Promise<RestUser> {
    if (!this.isRequired) return unrestrictedUser('ANONYMOUS');
    const credentials = credentialsIn(authorization);
    if (credentials !== undefined && 'user' in credentials) {
      const problem = this.#refresh();
      if (problem !== undefined) this.#logger.error({}, `${problem}; none of its users can authenticate`);
      if (isSecret(credentials.password, this.#users.get(credentials.user))) return unrestrictedUser(credentials.user);
    } else if (credentials && isSecret(credentials.token, this.#token)) return unrestrictedUser('rest.bearer.token');
    const user = credentials && (await this.#cluster?.authenticate({ credentials, host }));
    if (user !== undefined) return user;
    const challenge = [(this.#file ?? this.#cluster) && 'Basic realm="REST API"', this.#token && 'Bearer']
      .filter(Boolean)
      .join(', ');
    const message = credentials === undefined ? 'This request needs authentication' : 'The credentials are not valid';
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
