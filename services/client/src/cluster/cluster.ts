import type { Runtime } from '@naru/runtime';
import type { CommonConfig } from '../config.ts';
import type { KafkaError } from '../errors.ts';
import type { ClientLogger } from '../logger.ts';
import { backoffStep, jitteredBackoffMs } from './backoff.ts';
import { BrokerCalls } from './broker-calls.ts';
import { BrokerConnections } from './broker-connections.ts';
import { type ClientMemory, emptyMemory, type KnownCluster } from './client-memory.ts';
import { type ClusterContext, closedError } from './cluster-context.ts';
import { HostNames } from './host-names.ts';
import { emptyImage } from './metadata.ts';
import { MetadataCache } from './metadata-cache.ts';
import type { OnIsolation } from './metadata-source.ts';
import { OngoingProblems } from './ongoing-problems.ts';
import { secureRuntime } from './secure-runtime.ts';
import type { KnownProtocols } from './transport.ts';

interface ClusterOptions {
  readonly protocols?: KnownProtocols;
  readonly memory?: ClientMemory | undefined;
  readonly onIsolation?: OnIsolation | undefined;
}

/** The access of one producer, consumer or admin to the cluster: its metadata, its connections and its calls. */
export class Cluster implements ClusterContext {
  readonly runtime: Runtime;
  readonly names: HostNames;
  readonly config: CommonConfig;
  readonly logger: ClientLogger;
  /** Problems that are being retried, for the log and `health()`. */
  readonly problems: OngoingProblems;
  readonly connections: BrokerConnections;
  readonly metadata: MetadataCache;
  readonly calls: BrokerCalls;
  /** Called once, when the cluster is closed. */
  onClosed: (() => void) | undefined;
  readonly #memory: ClientMemory;
  readonly #closing = new AbortController();

  /** Opens no connection yet. Throws `ConfigError` for invalid bootstrap servers and certificates. */
  constructor(
    runtime: Runtime,
    config: CommonConfig,
    logger: ClientLogger,
    {
      protocols = new Map(),
      memory = emptyMemory(runtime.clock.monotonicMs()),
      onIsolation = 'refuse',
    }: ClusterOptions = {},
  ) {
    this.#memory = memory;
    this.names = new HostNames(runtime, memory.sinceMs, this);
    this.runtime = secureRuntime(this.names.runtime, config, logger);
    this.config = config;
    this.logger = logger;
    this.problems = new OngoingProblems(runtime, logger);
    this.connections = new BrokerConnections(this, protocols, () => this.metadata.image);
    this.metadata = new MetadataCache(this, this.connections, onIsolation);
    this.calls = new BrokerCalls(this, this.connections, this.metadata);
    this.metadata.onImage(() => {
      const { clusterId, brokers } = this.metadata.image;
      memory.clusters.set(String(config['bootstrap.servers']), { clusterId, brokers });
    });
  }

  get known(): KnownCluster {
    const { image } = this.metadata;
    return image === emptyImage
      ? (this.#memory.clusters.get(String(this.config['bootstrap.servers'])) ?? image)
      : image;
  }

  get closing(): AbortSignal {
    return this.#closing.signal;
  }

  get isClosed(): boolean {
    return this.#closing.signal.aborted;
  }

  nowMs(): number {
    return this.runtime.clock.monotonicMs();
  }

  /**
   * Returns the pause before a retry: `retry.backoff.ms`, doubled with each attempt up to `retry.backoff.max.ms`.
   * Callers whose retries are limited by time, not by number, pass the error: see `backoffStep`.
   */
  retryPauseMs(attempt: number, error?: KafkaError): number {
    const { config, runtime } = this;
    const step = backoffStep(attempt, error);
    return jitteredBackoffMs(step, config['retry.backoff.ms'], config['retry.backoff.max.ms'], runtime.random);
  }

  async close(): Promise<void> {
    if (this.isClosed) return;
    this.#closing.abort(closedError());
    this.metadata.close();
    this.problems.close();
    // Until the connections have ended, a `close` of the client must be able to shorten the wait for them.
    await Promise.all(this.connections.close()).finally(this.onClosed);
  }
}
