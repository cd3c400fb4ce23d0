import { type BerValue, fieldOf, readBer, tags, typeOf } from './asn1.ts';

/**
 * The attributes that RFC 2253 §2.3 writes by name. Any other attribute is written as its object identifier, with a
 * hexadecimal value.
 */
const keywords: Readonly<Record<string, string>> = {
  '2.5.4.3': 'CN',
  '2.5.4.6': 'C',
  '2.5.4.7': 'L',
  '2.5.4.8': 'ST',
  '2.5.4.9': 'STREET',
  '2.5.4.10': 'O',
  '2.5.4.11': 'OU',
  '0.9.2342.19200300.100.1.1': 'UID',
  '0.9.2342.19200300.100.1.25': 'DC',
};

const textTags: ReadonlySet<number> = new Set([
  tags.utf8,
  tags.printable,
  tags.ia5,
  tags.t61,
  tags.general,
  tags.universal,
  tags.bmp,
]);

/**
 * Returns the subject of a DER certificate in the format of Java's `X500Principal.getName()`. Principal mapping rules
 * and principal names are written for this format.
 */
export function subjectOf(certificate: Buffer): string {
  const body = fieldOf(readBer(certificate), 0);
  // An explicit version comes first, except in certificates of version 1.
  return fieldOf(body, fieldOf(body, 0).tag === tags.context ? 5 : 4)
    .fields.map((names) => names.fields.map(attributeText).join('+'))
    .reverse()
    .join(',');
}

function attributeText(attribute: BerValue): string {
  const [oid, value] = [typeOf(attribute), fieldOf(attribute, 1)];
  const keyword = keywords[oid];
  const text = keyword === undefined ? undefined : textOf(value);
  return `${keyword ?? oid}=${text === undefined ? `#${value.bytes.toString('hex')}` : escapeText(text)}`;
}

/** Java decodes every string type as UTF-8, and the names in mapping rules and ACLs are written accordingly. */
function textOf({ tag, content }: BerValue): string | undefined {
  return textTags.has(tag) ? content.toString('utf8') : undefined;
}

function escapeText(text: string): string {
  return text
    .replace(/[,=+<>#;"\\]/g, '\\$&')
    .replaceAll('\0', '\\00')
    .replace(/^[ \r]+|[ \r]+$/g, (blanks) => blanks.replace(/./gs, '\\$&'));
}
