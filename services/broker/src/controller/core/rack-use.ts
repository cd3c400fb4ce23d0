/**
 * Counts the racks of a partition's replicas. In a rack such as `zone-a/host-7`, the text before the first slash is the
 * zone, so that brokers on one host can share a rack and replicas are still spread over zones. Any other rack is its
 * own zone.
 */
export class RackUse {
  readonly #racks = new Map<string, number>();
  readonly #zones = new Map<string, number>();

  constructor(racks: readonly (string | undefined)[]) {
    for (const rack of racks) this.add(rack);
  }

  add(rack: string | undefined): void {
    if (rack === undefined) return;
    increment(this.#racks, rack);
    increment(this.#zones, zoneOf(rack));
  }

  /** Negative if rack `a` is the better place for another replica: less used, or in a less used zone. */
  compare(a: string | undefined, b: string | undefined): number {
    return this.#inRack(a) - this.#inRack(b) || this.#inZone(a) - this.#inZone(b);
  }

  #inRack(rack: string | undefined): number {
    return rack === undefined ? 0 : (this.#racks.get(rack) ?? 0);
  }

  #inZone(rack: string | undefined): number {
    return rack === undefined ? 0 : (this.#zones.get(zoneOf(rack)) ?? 0);
  }
}

export function zoneOf(rack: string): string {
  return rack.split('/', 1)[0] as string;
}

function increment(counts: Map<string, number>, key: string): void {
  counts.set(key, (counts.get(key) ?? 0) + 1);
}
