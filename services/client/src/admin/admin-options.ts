/** Options of every admin call. */
export interface AdminCallOptions {
  /** Time limit of the whole call in milliseconds, retries included; default: `default.api.timeout.ms`. */
  readonly timeoutMs?: number | undefined;
  /** Validates the request without changing anything; default: false. A change that cannot do so throws. */
  readonly validateOnly?: boolean | undefined;
  /** Aborting rejects the call with the signal's reason. The broker may still carry out the request. */
  readonly signal?: AbortSignal | undefined;
}

/** Options of the calls that count against the quota `controller_mutation_rate`. */
export interface TopicChangeOptions extends AdminCallOptions {
  /**
   * Retries throttled topics until the timeout; default: true. If false, these topics fail immediately with a
   * `ThrottlingQuotaExceededError`.
   */
  readonly retryOnQuotaViolation?: boolean | undefined;
}

/** Options of `createTopics`. */
export interface CreateTopicsOptions extends TopicChangeOptions {
  /** Treats an existing topic as a success, regardless of its number of partitions; default: false. */
  readonly ifNotExists?: boolean | undefined;
}

/** Options of `deleteTopics`. */
export interface DeleteTopicsOptions extends TopicChangeOptions {
  /** Treats a topic that does not exist as success; default: false. */
  readonly ifExists?: boolean | undefined;
}
