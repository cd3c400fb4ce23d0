import { ConfigError, ProblemCollector } from '@naru/config';
import { watchCertificates } from '@naru/coordinator-client';
import { renewalIntervalMs, SslError, type SslValues } from '@naru/runtime/certificates';
import { checkPorts } from '../config/broker-ports.ts';
import { listenerOverrides, ofListener } from '../config/tls-config.ts';
import { addressOf } from '../metadata/endpoint.ts';
import { ListenerTls } from '../security/listener-tls.ts';
import type { BrokerContext } from './broker-context.ts';

/**
 * Reads the certificates of all TLS listeners, and reloads them when their files change. Throws one `ConfigError` that
 * lists all unusable certificates.
 */
export function openListenerTls(context: BrokerContext): ReadonlyMap<string, ListenerTls> {
  const { runtime, config, logger, metrics, parts } = context;
  const { clock, network } = runtime;
  const problems = new ProblemCollector();
  const opened = new Map<string, ListenerTls>();
  for (const [listener, settings] of config.listenerTls) {
    const host = addressOf({ endpoints: config.listening.advertised }, listener)?.host || network.hostName;
    const checkChange = (changed: SslValues): void => {
      if (settings['ssl.client.auth'] !== 'required' || changed['ssl.client.auth'] === 'required') return;
      const optional = { ...settings, 'ssl.client.auth': 'requested' } as const;
      checkPorts({ ...config, listenerTls: new Map(config.listenerTls).set(listener, optional) });
    };
    try {
      opened.set(listener, new ListenerTls({ listener, settings, host, clock: clock.host, logger, checkChange }));
    } catch (error) {
      if (!(error instanceof SslError)) throw error;
      problems.add([
        config.listenerTls.size > 1 ? ofListener(listener, error) : new ConfigError(error.key, error.message),
      ]);
    }
  }
  problems.throwIfAny();
  metrics.table({
    labelNames: ['listener'],
    rows: () => opened.values(),
    labelsOf: ({ listener }) => [listener],
    columns: [
      {
        name: 'naru_certificate_days_left',
        kind: 'gauge',
        help: 'Days until the certificate of a listener expires',
        read: ({ daysLeft }) => daysLeft,
      },
    ],
  });
  const { health, coordinatorCertificate } = context;
  watchCertificates(health.conditions, () => [
    ...[...opened.values()].flatMap(({ expiry, replacedAuthority }) => [expiry, replacedAuthority]),
    coordinatorCertificate?.expiry(),
    coordinatorCertificate?.replacedAuthority(),
  ]);
  if (opened.size === 0) return opened;
  const renew = (): void => {
    const { own } = context.dynamic.overrides;
    for (const [listener, tls] of opened) tls.refresh(listenerOverrides(own, listener));
    timer = runtime.timers.after(renewalIntervalMs, renew);
  };
  let timer = runtime.timers.after(renewalIntervalMs, renew);
  parts.started('certificates', () => timer.cancel());
  return opened;
}
