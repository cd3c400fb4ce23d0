import { ConnectError } from '../../api/errors.ts';
import type { Capture } from './capture.ts';
import { quoteName } from './client.ts';
import { formatLsn, parseLsn } from './pgoutput.ts';
import { readPublication } from './publication.ts';

export interface Slot {
  readonly confirmedLsn: number;
  readonly serverLsn: number;
  readonly retainedBytes: number | null;
  readonly isLost: boolean | null;
  readonly isCompatible: boolean | null;
  /** The server process that reads the slot. */
  readonly pid: number | null;
}

const releaseMsMax = 10_000;
const firstWarningBytes = 2 ** 30;

async function readSlot({ withCatalog, slot }: Capture): Promise<Slot | undefined> {
  const sql = `
    SELECT (confirmed_flush_lsn - '0/0')::float8 AS "confirmedLsn", (lsn - '0/0')::float8 AS "serverLsn",
      (lsn - restart_lsn)::float8 AS "retainedBytes", wal_status = 'lost' AS "isLost", active_pid AS pid,
      plugin = 'pgoutput' AND database = current_database() AS "isCompatible"
    FROM pg_replication_slots, pg_current_wal_insert_lsn() lsn WHERE slot_name = $1`;
  return (await withCatalog((client) => client.query<Slot>(sql, [slot]))).rows[0];
}

/** Returns the slot if it exists. The server releases a slot shortly after its previous reader has disconnected. */
export async function idleSlot(capture: Capture): Promise<Slot | undefined> {
  const { clock } = capture;
  for (const deadline = clock.monotonicMs() + releaseMsMax; ; await clock.sleep(50)) {
    const slot = await readSlot(capture);
    if (slot === undefined || (slot.isCompatible && slot.pid === null)) return slot;
    if (slot.isCompatible && clock.monotonicMs() < deadline) continue;
    const problem = `the replication slot ${capture.slot} is used by`;
    if (!slot.isCompatible)
      throw new ConnectError(`${problem} another database or plugin: give each connector its own slot.name`);
    throw new ConnectError(
      `${problem} the server process ${slot.pid}: if a suspended or unreachable worker holds it, wait for ` +
        `PostgreSQL's wal_sender_timeout or run \`SELECT pg_terminate_backend(${slot.pid})\`; ` +
        'only a second connector needs another slot.name, with which this one would lose its position',
    );
  }
}

/** The server does not know who owns a slot, so the workers keep that. */
const resourceOf = ({ history, slot }: Capture): string => `slot ${history.system} ${slot}`;

/** A connector without an offset would advance the slot past the changes that its owner has not read. */
export async function refuseForeignSlot(capture: Capture): Promise<void> {
  const [owner] = (await capture.repairs.otherOwners?.(resourceOf(capture), false)) ?? [];
  if (owner === undefined) return;
  throw new ConnectError(
    `the replication slot ${capture.slot} belongs to the connector ${owner}: remove or change slot.name, ` +
      `or, if that connector is gone, run SELECT pg_drop_replication_slot('${capture.slot}')`,
  );
}

export async function claimSlot(capture: Capture): Promise<void> {
  await capture.repairs.otherOwners?.(resourceOf(capture), true);
}

/** Creates the slot unless it is usable, and returns its position. */
export async function ensureSlot(capture: Capture, slot: Slot | undefined): Promise<number> {
  const name = capture.slot;
  const failsOver = capture.config['slot.failover'] && capture.version >= 17;
  let lsn = slot?.isLost ? undefined : slot?.confirmedLsn;
  if (lsn !== undefined && !failsOver) return lsn;
  const client = await capture.connect({ replication: 'database' });
  if (lsn === undefined) {
    capture.log.info({ slot: name }, 'creating the replication slot, which waits for all running transactions');
    if (slot) await client.query(`DROP_REPLICATION_SLOT ${quoteName(name)}`);
    const create = `CREATE_REPLICATION_SLOT ${quoteName(name)} LOGICAL pgoutput NOEXPORT_SNAPSHOT`;
    lsn = parseLsn((await client.query(create)).rows[0].consistent_point);
  }
  if (failsOver) await client.query(`ALTER_REPLICATION_SLOT ${quoteName(name)} (FAILOVER true)`);
  await client.end();
  return lsn;
}

/** Returns why the slot cannot deliver all changes after the stored position, or undefined if it can. */
export async function gapAfter(capture: Capture, slot: Slot | undefined, lsn: number): Promise<string | undefined> {
  const name = `the replication slot ${capture.slot}`;
  if (slot === undefined) return `${name} does not exist`;
  if (slot.isLost) return `the server has invalidated ${name}`;
  if (slot.confirmedLsn > lsn) return `${name} was recreated or advanced to ${formatLsn(slot.confirmedLsn)}`;
  if (slot.serverLsn < lsn) return `the server's log ends at ${formatLsn(slot.serverLsn)}, as after a restore`;
  if (await readPublication(capture)) return undefined;
  return `the publication ${capture.config['publication.name']} does not exist`;
}

/** Requests commits and reports the size of the slot. Rejects when the task ends or the server does not answer. */
export async function watchSlot(capture: Capture): Promise<never> {
  for (let warningBytes = firstWarningBytes; ; await capture.clock.sleep(capture.heartbeatMs)) {
    capture.requestCommit();
    const bytes = (await readSlot(capture))?.retainedBytes ?? 0;
    capture.gauge('slot_retained_bytes', bytes);
    if (bytes >= warningBytes) {
      capture.log.warn({ slot: capture.slot, bytes }, 'the replication slot retains much log');
      warningBytes = 2 * bytes;
    } else if (bytes < firstWarningBytes) warningBytes = firstWarningBytes;
  }
}
