import { type AvroField, type AvroSchema, type AvroType, isNamed, primitives, splitName } from './avro-schema.ts';
import { type JsonObject, mapValues, numberIdentity, printJson, sortedKeys } from './json-text.ts';

/**
 * Prints a schema in the layout of Java's library, which defines each type at its first use. With `resolved`, the types
 * of the references are defined too. With `normalize`, custom properties are sorted.
 */
export function printAvro(schema: AvroSchema, { resolved = false, normalize = false }): string {
  const defined = new Set(resolved ? [] : schema.imported);
  const arranged = (json: JsonObject): JsonObject => (normalize ? (sortedKeys(json) as JsonObject) : json);
  const printField = (field: AvroField, namespace: string): JsonObject => {
    const { name, type, doc, default: value, order, aliases, ...properties } = arranged({ ...field.json, type: null });
    return { name, type: print(field.type, namespace), doc, default: value, order, aliases, ...properties };
  };
  const print = (type: AvroType, enclosing: string): unknown => {
    if (type.kind === 'union') return type.branches.map((branch) => print(branch, enclosing));
    if ('element' in type) {
      const key = type.kind === 'array' ? 'items' : 'values';
      const { [key]: _, ...properties } = type.json;
      return { type: type.kind, [key]: print(type.element, enclosing), ...arranged(properties) };
    }
    if (!isNamed(type))
      return Object.keys(type.json).length > 1 ? { type: type.kind, ...arranged(type.json) } : type.kind;
    const [own, short] = splitName(type.name);
    if (defined.has(type.name)) {
      if (own === enclosing && !primitives.includes(short)) return short;
      const needsDot = own === '' && (schema.dotted.has(short) || defined.has(`${enclosing}.${short}`));
      return needsDot ? `.${short}` : type.name;
    }
    defined.add(type.name);
    const { name, namespace, doc, fields, symbols, size, aliases, ...properties } = type.json;
    const head = { type: properties.type, name: short, namespace: own === enclosing ? undefined : own, doc };
    const members = type.kind === 'record' ? type.fields.map((field) => printField(field, own)) : fields;
    return { ...head, fields: members, symbols, size, ...arranged(properties), aliases };
  };
  return printJson(print(schema.root, ''));
}

/** Java discards these properties where they have no meaning, such as the `doc` of a string. */
const reserved = /^(doc|fields|items|name|namespace|size|symbols|values|type|aliases)$/;

/**
 * Returns a text that is equal for schemas that are equal after Java has parsed them. A `definition` excludes the
 * other named types, the documentation and the aliases, which Java ignores when a type is defined twice.
 */
export function avroIdentity(root: AvroType, extent: 'schema' | 'definition'): string {
  const defined = new Set<AvroType>();
  const notes = ({ json, aliases }: Omit<AvroField, 'type'>): JsonObject => ({
    doc: extent === 'schema' && typeof json.doc === 'string' ? json.doc : undefined,
    aliases: extent === 'schema' ? [...new Set(aliases)].sort() : undefined,
  });
  const describe = (type: AvroType): unknown => {
    if (type.kind === 'union') return type.branches.map(describe);
    if (isNamed(type) && (defined.has(type) || (extent === 'definition' && defined.size > 0))) return type.name;
    const common = {
      ...mapValues(type.json, (value, key) => (reserved.test(key) ? undefined : value)),
      name: type.name,
    };
    if (!isNamed(type)) return { ...common, items: 'element' in type ? describe(type.element) : undefined };
    defined.add(type);
    const named = { ...common, ...notes(type), type: type.json.type };
    if (type.kind === 'fixed') return { ...named, size: type.size };
    if (type.kind === 'enum') return { ...named, symbols: type.symbols, default: type.default };
    return {
      ...named,
      fields: type.fields.map((field) => ({ ...field.json, ...notes(field), type: describe(field.type) })),
    };
  };
  return printJson(sortedKeys(describe(root)), numberIdentity);
}
