const block = /-----BEGIN ([A-Z0-9 ]+)-----([\s\S]*?)-----END \1-----/g;

export interface PemTexts {
  /** All certificates, in the order in which they appear. */
  readonly certificates: readonly string[];
  readonly keys: readonly string[];
}

/**
 * Extracts the certificates and keys from a text and ignores everything between them. In a properties file, the lines
 * of a certificate may be joined by spaces, so line breaks are restored.
 */
export function readPem(text: string): PemTexts {
  const certificates: string[] = [];
  const keys: string[] = [];
  for (const [whole, label = '', content = ''] of text.matchAll(block)) {
    if (/^(X509 |TRUSTED )?CERTIFICATE$/.test(label)) certificates.push(blockOf('CERTIFICATE', content));
    // Headers such as `DEK-Info: AES-256-CBC` must stay on separate lines.
    else if (label.endsWith('PRIVATE KEY')) keys.push(content.includes(':') ? `${whole}\n` : blockOf(label, content));
  }
  return { certificates, keys };
}

function blockOf(label: string, content: string): string {
  const lines = content.replace(/\s+/g, '').match(/.{1,64}/g) ?? [];
  return [`-----BEGIN ${label}-----`, ...lines, `-----END ${label}-----`, ''].join('\n');
}
