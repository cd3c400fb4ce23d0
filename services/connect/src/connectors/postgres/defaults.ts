import type pg from 'pg';

/** The settings with which applications use the database. The sessions of connectors override them. */
export interface Defaults {
  /** The number of digits after the decimal point of `money`, which is stored as an integer. */
  readonly moneyScale: number;
  readonly timeZone: string;
}

/** Must run outside of a transaction. */
export async function readDefaults(client: pg.Client): Promise<Defaults> {
  const results = await client.query(`SET LOCAL lc_monetary TO DEFAULT; SET LOCAL TimeZone TO DEFAULT;
    SELECT scale(0::money::numeric), current_setting('TimeZone') AS zone`);
  const { scale, zone } = [results].flat().at(-1)!.rows[0];
  return { moneyScale: Number(scale), timeZone: zone };
}
