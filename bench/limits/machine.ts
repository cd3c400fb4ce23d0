import type { Figure } from '../report.ts';
import { type DiskLimits, measureDisk } from './disk.ts';
import { measureRpc } from './rpc.ts';
import { measureTcp } from './tcp.ts';

/** The raw performance of the machine, for comparison with the figures of the same run. */
export interface MachineLimits extends DiskLimits {
  /** Bytes per second through a loopback connection. */
  readonly tcp: number;
  /** Bytes per second through a gRPC stream. */
  readonly rpc: number;
  /** Median round trip on a gRPC stream, milliseconds. */
  readonly rpcRoundTrip50: number;
}

export async function measureMachine(): Promise<MachineLimits> {
  const [tcp, disk, rpc] = [await measureTcp(), await measureDisk(), await measureRpc()];
  return { tcp, ...disk, rpc: rpc.bytesPerSecond, rpcRoundTrip50: rpc.roundTripMs };
}

export function limitFigures(limits: MachineLimits): Figure[] {
  return [
    { name: 'limit: loopback TCP, 128 KiB writes', value: limits.tcp / 1e6, unit: 'MB/s' },
    { name: 'limit: gRPC stream, 128 KiB messages', value: limits.rpc / 1e6, unit: 'MB/s' },
    { name: 'limit: gRPC stream round trip, p50', value: limits.rpcRoundTrip50, unit: 'ms' },
    { name: 'limit: file append, 128 KiB writes', value: limits.append / 1e6, unit: 'MB/s' },
    { name: 'limit: file append, fdatasync each MiB', value: limits.appendAndSync / 1e6, unit: 'MB/s' },
    { name: 'limit: 4 KiB append + fdatasync, p50', value: limits.sync50, unit: 'ms' },
    { name: 'limit: 4 KiB append + fdatasync, p99', value: limits.sync99, unit: 'ms' },
  ];
}
