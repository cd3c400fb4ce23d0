import type { Notice } from '@naru/observability';

const graceMs = { withoutProgress: 15_000, afterStart: 2_000 };

/**
 * During startup, every node waits for other nodes, and on a busy machine for a long time. Conditions are therefore
 * reported only if no further node becomes ready, or if they outlast the start.
 */
export class StartNotices {
  readonly #report: (node: string, notice: Notice) => void;
  /** The last notice of each node; undefined after the grace period. */
  #held: Map<string, Notice> | undefined = new Map();
  #timer: NodeJS.Timeout | undefined;

  constructor(report: (node: string, notice: Notice) => void) {
    this.#report = report;
  }

  add(node: string, notice: Notice): void {
    if (this.#held === undefined) this.#report(node, notice);
    else this.#held.set(node, notice);
  }

  /** Called when the start begins, and whenever a node becomes ready. */
  progressed(): void {
    this.#releaseAfter(graceMs.withoutProgress);
  }

  completed(): void {
    this.#releaseAfter(graceMs.afterStart);
  }

  #releaseAfter(delayMs: number): void {
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => {
      for (const [node, { conditions }] of this.#held ?? []) {
        for (const { text } of conditions) this.#report(node, { line: text, conditions });
      }
      this.#held = undefined;
    }, delayMs).unref();
  }
}
