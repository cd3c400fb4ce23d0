import type { Network, Runtime, TlsSource } from '@naru/runtime';
import { RenewableTls, renewalIntervalMs, SslError } from '@naru/runtime/certificates';
import type { CommonConfig } from '../config.ts';
import { ConfigError } from '../errors.ts';
import type { ClientLogger } from '../logger.ts';

/**
 * Returns the runtime with a network that uses TLS if the settings require it. Certificate files are reloaded when they
 * change. Throws `ConfigError`.
 */
export function secureRuntime(runtime: Runtime, config: CommonConfig, logger: ClientLogger): Runtime {
  if (!config['security.protocol'].endsWith('SSL')) return runtime;
  const { clock, network } = runtime;
  const tls = openCertificates(config);
  const expiry = tls.expiryAt(clock.wallMs());
  if (expiry !== undefined) logger.warn({}, `${expiry.text}: renew it`);
  let checkedMs = clock.monotonicMs();
  const source: TlsSource = () => {
    if (clock.monotonicMs() - checkedMs >= renewalIntervalMs) {
      checkedMs = clock.monotonicMs();
      try {
        tls.refresh();
      } catch (error) {
        const reason = (error as Error).message;
        logger.warn({ reason }, 'cannot load the renewed certificates; the previous certificates remain in use');
      }
    }
    return tls.source();
  };
  const secured: Network = {
    kind: network.kind,
    hostName: network.hostName,
    listen: (...parameters) => network.listen(...parameters),
    connect: (address, options) => network.connect(address, { ...options, tls: source }),
  };
  // A copy would read all properties, and a client's runtime has no disk.
  return Object.create(runtime, { network: { value: secured } }) as Runtime;
}

function openCertificates(config: CommonConfig): RenewableTls {
  try {
    return new RenewableTls(config);
  } catch (error) {
    if (!(error instanceof SslError)) throw error;
    throw new ConfigError(error.message, { cause: error });
  }
}
