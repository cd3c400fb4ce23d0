import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { Position } from '../../api-types.ts';
import { Field, Options, textIn } from '../ui/index.ts';

/** The fields for a position in one or all partitions of a topic. */
export function PositionFields({
  label,
  initial,
}: {
  readonly label: string;
  readonly initial: 'earliest' | 'latest';
}): VNode {
  const [kind, setKind] = useState<string>(initial);
  return (
    <div class="fields">
      <Field label="Partition">
        <input name="partition" type="number" min={0} placeholder="all" />
      </Field>
      <Field label={label}>
        <select name="position" value={kind} onChange={(event) => setKind(event.currentTarget.value)}>
          <Options of={{ earliest: 'the beginning', latest: 'the end', offset: 'an offset', time: 'a time' }} />
        </select>
      </Field>
      {kind === 'offset' && (
        <Field label="Offset">
          <input name="offset" type="number" min={0} required />
        </Field>
      )}
      {kind === 'time' && (
        <Field label="Local time">
          <input name="time" type="datetime-local" step={1} required />
        </Field>
      )}
    </div>
  );
}

export function positionIn(form: FormData): Position {
  const kind = textIn(form, 'position');
  if (kind === 'earliest' || kind === 'latest') return kind;
  return kind === 'offset' ? { offset: Number(form.get('offset')) } : { timeMs: Date.parse(textIn(form, 'time')) };
}
