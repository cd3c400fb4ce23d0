// Debezium's ways to fit names to Avro's rules.
export const adjustmentSetting = {
  type: 'string',
  default: 'none',
  oneOf: ['none', 'avro', 'avro_unicode'],
  anyCase: true,
  doc: 'Replaces the characters that Avro forbids in the names of schemas: `avro` with `_`, `avro_unicode` with `_uXXXX`.',
} as const;

type Mode = (typeof adjustmentSetting)['oneOf'][number];

export const escapedUnit = (unit: string): string => `_u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`;

export function adjustedName(name: string, mode: Mode): string {
  if (mode === 'avro_unicode') return name.replace(/^\d|[^A-Za-z\d]/g, escapedUnit);
  return mode === 'avro' ? name.replace(/^(?=\d)/, '_').replace(/\W/g, '_') : name;
}

export function adjustedNamespace(namespace: string, mode: Mode): string {
  return namespace.replace(/[^.]+/g, (part) => adjustedName(part, mode));
}
