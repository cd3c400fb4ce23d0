import type { BrokerView } from './broker-view.ts';

/** How the console reaches Connect or the schema registry. */
export interface ServiceSettings {
  /** Empty if the service is not configured. */
  readonly urls: readonly string[];
  readonly userInfo: string | undefined;
  readonly token: string | undefined;
  readonly truststore: string | undefined;
}

export function serviceSettings({ settings }: BrokerView, service: 'connect' | 'schema.registry'): ServiceSettings {
  const credentials = (settings[`console.${service}.credentials`] as string | undefined)?.trim() || undefined;
  const isUserInfo = credentials?.includes(':');
  return {
    urls: (settings[`console.${service}.url`] as readonly string[] | undefined) ?? [],
    userInfo: isUserInfo ? credentials : undefined,
    token: isUserInfo ? undefined : credentials,
    truststore: (settings['console.ssl.truststore.location'] as string | undefined) || undefined,
  };
}
