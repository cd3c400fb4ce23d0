import { createSecureContext, type SecureContext, type SecureContextOptions, type Server } from 'node:tls';
import type { TlsSettings } from '../../tls.ts';

const contexts = new WeakMap<TlsSettings, SecureContext>();

/** The settings in OpenSSL's form. Reading certificates takes a millisecond, so each settings object is read once. */
export function secureContextOf(settings: TlsSettings): SecureContext {
  const known = contexts.get(settings);
  if (known !== undefined) return known;
  const context = createSecureContext(contextOptions(settings));
  contexts.set(settings, context);
  return context;
}

export function contextOptions(settings: TlsSettings): SecureContextOptions {
  const { certificate, key, password, authorities, protocolMin, protocolMax, ciphers } = settings;
  return {
    cert: certificate,
    key,
    passphrase: password,
    ca: authorities,
    // As in Java, every certificate of a truststore is a trust anchor. By default OpenSSL accepts only root CAs.
    allowPartialTrustChain: authorities !== undefined,
    minVersion: protocolMin ?? 'TLSv1.2',
    maxVersion: protocolMax ?? 'TLSv1.3',
    ciphers,
  };
}

/**
 * Node's TLS server ignores the option of this name and does not accept a context, so the flag is set on the context
 * that the server created. A version of Node without these internals accepts only chains that lead to a root CA.
 */
export function allowPartialTrustChain(server: Server): void {
  (server as { readonly _sharedCreds?: SecureContext })._sharedCreds?.context.setAllowPartialTrustChain?.();
}
