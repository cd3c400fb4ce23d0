import type { X509Certificate } from 'node:crypto';
import { isAnchored } from './chain.ts';
import { subjectOf } from './subject.ts';

/** A node cannot tell when all its clients have received a new CA. */
const reportedMs = 86_400_000;

/** The certificates of a keystore and of a truststore. Either may be empty. */
export interface Trust {
  readonly chain: readonly X509Certificate[];
  readonly anchors: readonly X509Certificate[];
}

export interface ReplacedAuthority {
  readonly state: 'ca-replaced';
  readonly text: string;
}

/** Notices when an endpoint changes to another CA without a period in which its truststore has both. */
export class AuthorityWatch {
  /** The last stores that matched each other. The two files of a change may be read at different times. */
  #last: Trust;
  #replaced: { readonly previous: Trust; readonly text: string; sinceMs?: number } | undefined;

  constructor(first: Trust) {
    this.#last = first;
  }

  adopt(next: Trust): void {
    if (!accepts(next, next)) return;
    const last = this.#last;
    this.#last = next;
    const previous = this.#replaced?.previous ?? last;
    if (accepts(previous, next)) this.#replaced = undefined;
    else if (accepts(last, last) && !accepts(last, next) && !accepts(next, last)) {
      const text = `the CA ${authorityOf(previous)} was replaced by ${authorityOf(next)} without a transition`;
      this.#replaced = { previous, text };
    }
  }

  /** Reports a replacement for one day from the first call, or until the previous CA is in use again. */
  replacedAt(nowMs: number): ReplacedAuthority | undefined {
    if (this.#replaced === undefined) return undefined;
    this.#replaced.sinceMs ??= nowMs;
    if (nowMs - this.#replaced.sinceMs >= reportedMs) this.#replaced = undefined;
    return this.#replaced && { state: 'ca-replaced', text: this.#replaced.text };
  }
}

function accepts({ anchors }: Trust, { chain }: Trust): boolean {
  return isAnchored(chain, anchors);
}

/** Two CAs from the same tool often have the same subject. */
function authorityOf({ chain, anchors }: Trust): string {
  const { raw, fingerprint256 } = anchors.find((anchor) => isAnchored(chain, [anchor])) as X509Certificate;
  return `'${subjectOf(raw)}' (SHA-256 ${fingerprint256.slice(0, 11)})`;
}
