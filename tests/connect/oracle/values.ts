/**
 * Generates values for the types in a server's catalog. The generator only proposes texts. The server decides which of
 * them are values of a type, so a type that a later version adds is covered without a change here.
 */
import { SeededRandom } from '@naru/runtime/simulated';
import { problemOf } from '../../../services/connect/src/data/values.ts';
import type { TestDatabase } from '../database/databases.ts';
import type { PostgresServer } from '../database/postgres-server.ts';

/** PostgreSQL's letters for numbers, dates and times, intervals, strings, bits and all other types. */
export type Category = 'N' | 'D' | 'T' | 'S' | 'V' | 'U';

export interface TypeValues {
  /** The type as in CREATE TABLE. */
  readonly type: string;
  /** For an array, the category of its elements. */
  readonly category: Category;
  /** Texts that the server accepts for the type. */
  readonly values: readonly string[];
}

const list = (text: string): string[] => text.split(/\n *|\|/);
const limits = [7n, 8n, 15n, 24n, 31n, 32n, 53n, 63n, 64n].map((bits) => 2n ** bits);

const boundaries: Readonly<Record<Category, readonly string[]>> = {
  N: [
    ...limits.flatMap((limit) => [limit - 1n, limit + 1n, -limit].map(String)),
    ...list(`0|-0|5|0.1|1.50|0.0049|1.2345|2024|15000|1e-35|1e-45|5e-324|3.4028235e38|1.7976931348623157e308
      0.30000000000000004|12345678901234567.89|-92233720368547758.08|NaN|Infinity|-Infinity`),
  ],
  D: list(`1970-01-01|2024-02-29|2024-05-06 17:45:10|1969-12-31 23:59:59.999999|1582-10-10|0001-01-01|0099-12-31
    0001-12-31 12:00:00 BC|4713-01-01 BC|9999-12-31 23:59:59.999999|10000-01-01|275760-09-13|294276-12-31 23:59:59
    5874897-12-31|2038-01-19 03:14:07.5|2024-11-03 01:30:00-04|1900-01-01 00:00:00+08:27:52|infinity|-infinity
    00:00:00|24:00:00|23:59:59.999999|00:30:00+05:30|0000-00-00|2024-00-10|30:00:00|-01:00:00|-00:00:00.5|838:59:59`),
  T: list(`0|90 minutes|1 day|1 month|-1 year 2 days|-1 day 00:00:01|0.000001|-0.5|2562047788:00:54.775807
    178000000 years|2147483647 days|100000001 days 0.000001 seconds|infinity|-infinity`),
  S: [
    ...list('|a|a |A| a|á|007|1e3|NULL|\\N|\\x41|{a,"b"}|주문😀|abcde   |t'),
    `'"\\\t\r\n`,
    '\ufeffa',
    'x'.repeat(300),
  ],
  V: [...list('|0|1|101|0010|00000000|1000000011|0000000101'), '1'.repeat(65)],
  U: list(`t|f|sad|glad|sad,glad|2|null|"a"|{"a":1}|{"b":1,"a":2,"a":3}|[1.10, 12345678901234567.89]|{"a": "\\u00e9\\n"}
    \\x|\\x00ff5c|<a>b</a>|192.0.2.1/24|2001:db8::/32|08:00:2b:01:02:03|a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11|(1,2)
    (0.1,-1e-300)|((0,0),(1,1))|<(1,2),3>|{1,2,3}|empty|[1,5)|(,)|[2024-01-01,infinity)|{}|{[1,2),[4,5)}|16/B374D848
    10:20:14|a & !b|$.a[*]|1 2`),
};

/** Returns the boundaries of a category, and `count` random texts. */
function candidates(category: Category, random: SeededRandom, count: number): string[] {
  const text = (alphabet: string, length: number): string => {
    const characters = [...alphabet];
    return Array.from({ length }, () => characters[random.nextInt(characters.length)]).join('');
  };
  const either = (...choices: string[]): string => choices[random.nextInt(choices.length)] as string;
  const digits = (max: number): string => text('00123456789999', 1 + random.nextInt(1 + random.nextInt(max)));
  const number = (): string => `${either('', '-')}${digits(22)}${either('', '', `.${digits(22)}`, `e-${digits(2)}`)}`;
  const moment = (): string => new Date((random.nextFloat() - 0.2) * 10 ** (12 + random.nextInt(3))).toISOString();
  const clock = (): string => `${moment().slice(11, 19)}${either('', `.${digits(6)}`)}`;
  const words = (): string => text('aA é"\'\\,{}\n0.주😀', random.nextInt(9));
  const hex = (length: number): string => text('0123456789abcdef', length);
  const make: Record<Category, () => string> = {
    N: number,
    D: () => `${moment().slice(0, 10)} ${either('00:00:00', clock(), clock(), `${clock()}+09:00`)}`,
    T: () => `${either('', '', '', `${digits(3)} months`, `${digits(8)} days`)} ${either('', '-')}${clock()}`,
    S: words,
    V: () => text('01', Number(either('3', '10', digits(2)))),
    U: () => either(hex(32), `\\x${hex(6)}`, `(${number()},${number()})`, `{${JSON.stringify(words())}: ${number()}}`),
  };
  return [...boundaries[category], ...Array.from({ length: count }, make[category])];
}

export const postgresSetup = `
  DO $$ BEGIN
    CREATE TYPE generated_enum AS ENUM ('sad', 'glad', 'sad,glad');
    CREATE TYPE generated_pair AS (a numeric, b text);
    CREATE DOMAIN generated_domain AS numeric(8,3);
  EXCEPTION WHEN duplicate_object THEN END $$;
  CREATE OR REPLACE FUNCTION accepted(type text, texts text[]) RETURNS SETOF text LANGUAGE plpgsql AS $$
  DECLARE one text;
  BEGIN
    FOREACH one IN ARRAY texts LOOP
      BEGIN
        EXECUTE format('SELECT concat(%L::%s)', one, type) INTO one;
        RETURN NEXT one;
      EXCEPTION WHEN OTHERS THEN END;
    END LOOP;
  END $$`;

/** The types whose names start with `reg` refer to the objects of one database. */
const postgresTypes = `
  SELECT quote_ident(typname) AS name, typcategory AS category, typmodin::oid <> 0 AS "hasModifier" FROM pg_type
  WHERE typarray <> 0 AND typtype <> 'p' AND typname !~ '^reg'
    AND (typnamespace = 'pg_catalog'::regnamespace AND typtype <> 'c' OR typname ~ '^generated_(enum|pair|domain)$')
  ORDER BY typname`;

const modifiers: Readonly<Record<Category, readonly string[]>> = {
  N: ['(10,2)', '(12,4)', '(30)', '(50,35)', '(5,-2)'],
  D: ['(0)', '(3)', '(6)'],
  T: ['(0)', ' day', ' hour to minute'],
  S: ['(5)', '(255)'],
  V: ['(1)', '(10)', '(64)'],
  U: ["('sad','glad','2')"],
};

/** Returns each type and its array type, with the boundary values and up to `count` random values. */
export async function postgresValues(server: PostgresServer, seed: number, count: number): Promise<TypeValues[]> {
  const random = new SeededRandom(String(seed));
  const session = await server.connect();
  const result: TypeValues[] = [];
  const add = async (type: string, category: Category, texts: readonly string[]): Promise<string[]> => {
    const { rows } = await session.query('SELECT accepted($1, $2)', [type, texts]);
    const values = [...new Set<string>(rows.map(({ accepted }) => accepted))];
    if (values.length > 0) result.push({ type, category, values });
    return values;
  };
  try {
    await session.query(postgresSetup);
    for (const { name, category: letter, hasModifier } of (await session.query(postgresTypes)).rows) {
      const category: Category = letter in boundaries ? letter : 'U';
      for (const modifier of ['', ...(hasModifier ? modifiers[category] : [])]) {
        const type = name === '"char"' ? name : name.replaceAll('"', '') + modifier;
        const values = await add(type, category, candidates(category, random, count));
        if (values.length > 0) await add(`${type}[]`, category, arraysOf(values, random));
      }
    }
    return result;
  } finally {
    await session.end();
  }
}

function arraysOf(values: readonly string[], random: SeededRandom): string[] {
  const item = (): string => `"${values[random.nextInt(values.length)]?.replace(/["\\]/g, '\\$&')}"`;
  const plain = (): string => `{${Array.from({ length: 1 + random.nextInt(3) }, item)}}`;
  const unusual = ['{}', `{NULL,${item()}}`, `{{${item()}},{${item()}}}`, `[0:0]={${item()}}`];
  return [...unusual, ...Array.from({ length: 4 + (values.length >> 2) }, plain)];
}

/** MySQL and MariaDB list their types only in the tables of their help. */
const mysqlTypes = `
  SELECT lower(t.name) AS name FROM mysql.help_topic t JOIN mysql.help_category c USING (help_category_id)
  WHERE c.name LIKE '%Data Types' UNION SELECT 'json' ORDER BY 1`;

const mysqlCategories: readonly (readonly [RegExp, Category])[] = [
  [/int$|^dec|float|double|year/, 'N'],
  [/date|time/, 'D'],
  [/char|text|binary|blob|vector/, 'S'],
  [/bit/, 'V'],
];

/** Even INSERT IGNORE refuses invalid values of these types. A vector consists of floats. */
function isAccepted(name: string, text: string): boolean {
  return name === 'vector' ? /^(?:[ -~]{4}){1,5}$/.test(text) : name !== 'json' || !problemOf(() => JSON.parse(text));
}

/** The values are meant for INSERT IGNORE, which turns a text outside the range of a type into its nearest value. */
export async function mysqlValues(server: TestDatabase, seed: number, count: number): Promise<TypeValues[]> {
  const random = new SeededRandom(String(seed));
  const result = new Map<string, TypeValues>();
  const names = (await server.query<{ name: string }>(mysqlTypes)).map(({ name }) => name.replace(/\W.*/, ''));
  for (const name of new Set(names)) {
    const category = mysqlCategories.find(([pattern]) => pattern.test(name))?.[1] ?? 'U';
    for (const modifier of ['', ' unsigned', ...(/int$|text|blob/.test(name) ? [] : modifiers[category])]) {
      const sql = `CREATE TEMPORARY TABLE probe (v ${name}${modifier}); SHOW COLUMNS FROM probe`;
      const [column] = await server.query<{ Type: string }>(sql).catch(() => []);
      const type = column && String(column.Type);
      if (type === undefined || (result.has(type) && category === 'U')) continue;
      const values = candidates(category, random, count).filter((text) => isAccepted(name, text));
      result.set(type, { type, category, values });
    }
  }
  return [...result.values()];
}
