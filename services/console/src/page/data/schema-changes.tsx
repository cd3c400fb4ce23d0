import type { VNode } from 'preact';
import type { SubjectDetail } from '../../api/applications.ts';
import { queryOf } from '../api.ts';
import { Field, numbersIn, Options, textIn } from '../ui/index.ts';
import { useMay } from '../use-api.ts';
import { Change } from '../views/change.tsx';
import { indentedJson } from './syntax.ts';

export const schemaTypes = { AVRO: 'Avro', PROTOBUF: 'Protobuf', JSON: 'JSON Schema' };

export function SubjectActions(subject: SubjectDetail): VNode {
  const { name, version, aclTopic } = subject;
  const may = useMay('topic', aclTopic);
  return (
    <>
      {may('write') && <RegisterSchema base={subject} />}
      {may('delete') && (
        <Change
          kind="delete-schema"
          title="Delete schema"
          look="danger"
          next="/console/schemas"
          input={(form) => ({ subject: name, ...numbersIn(form, 'version'), permanent: form.has('permanent') })}
        >
          <Field label="Versions">
            <select name="version">
              <Options of={{ [version]: `Version ${version}`, '': 'All versions' }} />
            </select>
          </Field>
          <label class="check">
            <input type="checkbox" name="permanent" />
            Delete permanently
          </label>
        </Change>
      )}
    </>
  );
}

/** With `base`, the form starts from that version of its subject. */
export function RegisterSchema({ base }: { readonly base?: SubjectDetail }): VNode {
  const references = base?.references.map(({ name, subject, version }) => `${name}=${subject}:${version}`);
  return (
    <Change
      kind="register-schema"
      title={base ? 'Register version' : 'Register schema'}
      look="primary"
      next={`/console/schemas${queryOf({ subject: base?.name })}`}
      input={(form) => ({
        subject: base?.name ?? textIn(form, 'subject').trim(),
        type: base?.type ?? (textIn(form, 'type') as SubjectDetail['type']),
        schema: textIn(form, 'schema'),
        references: (textIn(form, 'references').match(/\S.*/g) ?? []).map(referenceIn),
      })}
    >
      {!base && (
        <div class="fields">
          <Field label="Subject" hint="TOPIC-value or TOPIC-key.">
            <input name="subject" required autocapitalize="off" />
          </Field>
          <Field label="Format">
            <select name="type">
              <Options of={schemaTypes} />
            </select>
          </Field>
        </div>
      )}
      <Field label="Schema">
        <textarea
          name="schema"
          rows={12}
          required
          spellcheck={false}
          defaultValue={base && (base.type === 'PROTOBUF' ? base.schema : indentedJson(base.schema))}
        />
      </Field>
      <Field label="References" hint="Optional. One name=subject:version per line.">
        <textarea name="references" rows={2} spellcheck={false} defaultValue={references?.join('\n')} />
      </Field>
    </Change>
  );
}

function referenceIn(line: string): SubjectDetail['references'][number] {
  const [, name, subject = '', version] = /^(.+?)\s*=\s*(.+):(\d+)\s*$/.exec(line) ?? [];
  if (name === undefined) throw new Error(`The reference “${line}” must have the form name=subject:version.`);
  return { name, subject, version: Number(version) };
}
