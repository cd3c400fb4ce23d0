import type { Header } from '../api/record.ts';
import { transform } from '../api/transform.ts';
import { parseHeaderText } from '../data/header-text.ts';
import { FieldPath } from './field-path.ts';
import { defaultSetting, editFields, notEmpty, requireFields, variants } from './parts.ts';

/** Kafka's `InsertHeader`. */
export const InsertHeader = transform({
  config: {
    header: { type: 'string', required: true, doc: 'The name of the header.' },
    'value.literal': { type: 'string', required: true, doc: 'The value of the header.' },
  },
  create(config) {
    const header: Header = { key: config.header, ...parseHeaderText(config['value.literal']) };
    return (record) => ({ ...record, headers: [...record.headers, header] });
  },
});

/** Kafka's `DropHeaders`. */
export const DropHeaders = transform({
  config: { headers: { type: 'list', required: true, refuse: notEmpty, doc: 'The names of the headers to remove.' } },
  create:
    ({ headers }) =>
    (record) => ({ ...record, headers: record.headers.filter(({ key }) => !headers.includes(key)) }),
});

/** Kafka's `HeaderFrom`. */
export const HeaderFrom = variants({
  config: {
    fields: { type: 'list', required: true, refuse: notEmpty, doc: 'The fields that become headers.' },
    headers: { type: 'list', required: true, doc: 'The names of the headers, in the order of `fields`.' },
    operation: { type: 'string', required: true, oneOf: ['move', 'copy'], doc: 'With `move`, the fields are removed.' },
    ...defaultSetting,
  },
  validate: ({ fields, headers }) =>
    fields.length === headers.length ? {} : { headers: "it must have as many items as 'fields'" },
  create({ fields, headers, operation, 'replace.null.with.default': usesDefault }) {
    const paths = fields.map((field) => new FieldPath(field));
    const remove = editFields({ usesDefault, rename: (name) => (fields.includes(name) ? undefined : name) });
    return (value, schema, record) => {
      requireFields(value, schema);
      const added = paths.map((path, index) => ({
        key: headers[index]!,
        value: path.valueIn(value, schema, usesDefault),
        schema: schema && path.schemaIn(schema),
      }));
      const rest = operation === 'move' ? remove(value, schema, record) : { schema, value };
      return { ...rest, headers: [...record.headers, ...added] };
    };
  },
});
