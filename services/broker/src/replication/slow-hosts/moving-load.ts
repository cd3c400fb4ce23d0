import type { SlowReport } from '../../metadata/slow-reports.ts';

/** A broker that recovers this soon after it was set aside has probably lost a load with its leaders. */
const relievedMs = 5_000;
/** The time that this load needs to make the next broker slow. */
const followsMs = 5_000;
/** The load does not explain a slowness that is this many times as large. */
const worseFactor = 3;
/** An excuse survives short breaks of the load. It also ends, because the slowness may have been a coincidence. */
const breakMs = 30_000;
const excusedMsMax = 300_000;

const keyOf = ({ brokerId, operation, directory }: SlowReport): string => `${brokerId} ${operation} ${directory?.path}`;

/**
 * Recognizes slowness that follows the leadership: a broker recovers as soon as it is set aside, and another one then
 * becomes slow in the same way. Setting that one aside too would only send the leaders around the cluster.
 */
export class MovingLoad {
  #slowSinceMs = new Map<string, number>();
  #relieved: { readonly report: SlowReport; readonly atMs: number } | undefined;
  readonly #excuses = new Map<string, { readonly msMax: number; readonly sinceMs: number; usedMs: number }>();
  #reported = new Set<string>();

  /** Follows the reports on which the cluster acts. */
  observe(confirmed: readonly SlowReport[], nowMs: number): void {
    const before = this.#slowSinceMs;
    this.#slowSinceMs = new Map();
    for (const report of confirmed) {
      const sinceMs = before.get(keyOf(report));
      const isRelieved = report.stage === 'recovering' && nowMs - (sinceMs ?? -Infinity) < relievedMs;
      if (isRelieved) this.#relieved = { report, atMs: nowMs };
      // Only the first recovery after a change of leader counts, and a silence is never load.
      this.#slowSinceMs.set(keyOf(report), report.stage === 'slow' ? (sinceMs ?? nowMs) : -Infinity);
    }
  }

  /** Returns the findings of this broker that are not load. `onLoad` is called once for each other one. */
  faultsAmong(findings: readonly SlowReport[], nowMs: number, onLoad: (finding: SlowReport) => void): SlowReport[] {
    const faults = findings.filter((finding) => {
      const key = keyOf(finding);
      const { report, atMs = -Infinity } = this.#relieved ?? {};
      const follows = report?.operation === finding.operation && report.brokerId !== finding.brokerId;
      const isNew = follows && nowMs - atMs < followsMs && this.#excuses.get(key)?.sinceMs !== atMs;
      const excuse = isNew ? { msMax: worseFactor * report.ms, sinceMs: atMs, usedMs: nowMs } : this.#excuses.get(key);
      if (excuse === undefined || this.#reported.has(key) || finding.stage === 'silent') return true;
      if (finding.ms > excuse.msMax || nowMs > Math.min(excuse.usedMs + breakMs, excuse.sinceMs + excusedMsMax))
        return true;
      this.#excuses.set(key, { ...excuse, usedMs: nowMs });
      if (isNew) onLoad(finding);
      return false;
    });
    this.#reported = new Set(faults.map(keyOf));
    return faults;
  }
}
