import { SslError, type SslValues } from './ssl-values.ts';

/** Throws an `SslError` if a server asks for client certificates without naming the CAs that sign them. */
export function checkClientAuthorities(settings: SslValues): void {
  const asks = settings['ssl.client.auth'] !== undefined && settings['ssl.client.auth'] !== 'none';
  if (!asks || settings['ssl.truststore.location'] || settings['ssl.truststore.certificates']) return;
  const reason = 'without it, every certificate from a public CA would be accepted';
  const cure = 'name a file with the CAs that sign your client certificates';
  throw new SslError(
    'ssl.truststore.location',
    `'ssl.client.auth' needs 'ssl.truststore.location': ${cure}; ${reason}`,
  );
}
