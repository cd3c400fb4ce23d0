export interface QuorumView {
  /** The zxid at which the coordinators were last restored; 0 if they never were. */
  readonly generation: number;
  /** The client addresses of the members. */
  readonly addresses: readonly string[];
}

/**
 * What the leaders have reported about the quorum. A process shares one instance among its sessions, so that it finds
 * coordinators that its settings do not name, and never returns to coordinators from before a restore.
 */
export class KnownQuorum implements QuorumView {
  generation = 0;
  addresses: readonly string[] = [];
  /** Once it is set, a coordinator of another cluster counts as unreachable, and cannot expire the session. */
  clusterId: string | undefined;
  onChange: (() => void) | undefined;

  learn({ generation, addresses }: QuorumView): void {
    if (generation < this.generation) return;
    if (generation === this.generation && addresses.join() === this.addresses.join()) return;
    this.generation = generation;
    this.addresses = addresses;
    this.onChange?.();
  }
}
