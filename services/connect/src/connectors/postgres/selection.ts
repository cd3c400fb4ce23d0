import type pg from 'pg';
import type { Capture } from './capture.ts';
import { fullName } from './catalog.ts';
import { decodeMessage, decodeRowHead, type Message, rowHeadBytes } from './pgoutput.ts';
import { shortenMessages } from './shorten.ts';

/** In such a database, the server converts nothing, but would refuse any row of any table that is not valid UTF-8. */
const noValidation =
  "SELECT set_config('client_encoding', 'SQL_ASCII', false) WHERE getdatabaseencoding() = 'SQL_ASCII'";

/**
 * Prepares a replication session, and returns its decoder. The rows of unselected tables are neither held nor decoded.
 * They remain as changes without values, because a position counts them.
 */
export async function selectiveDecoder(capture: Capture, client: pg.Client): Promise<(bytes: Buffer) => Message> {
  const mustValidate = (await client.query(noValidation)).rowCount === 1;
  /** Null for a table whose rows are not needed. */
  const names = new Map<number | undefined, string | null>();
  shortenMessages(
    client.connection.stream,
    rowHeadBytes,
    (head) => names.get(decodeRowHead(head)?.relations[0]) === null,
  );
  return (bytes) => {
    const head = decodeRowHead(bytes);
    if (head) {
      const name = names.get(head.relations[0]);
      return name === null ? head : decodeMessage(bytes, mustValidate ? name : undefined);
    }
    const message = decodeMessage(bytes);
    if (message.kind !== 'relation') return message;
    const name = fullName(message);
    const isNeeded = capture.isSelected(message) || name === capture.config['signal.data.collection'];
    names.set(message.id, isNeeded ? name : null);
    if (!isNeeded) return { ...message, columns: [], isDiscarded: true };
    return mustValidate ? decodeMessage(bytes, name) : message;
  };
}
