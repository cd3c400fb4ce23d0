import type { VNode } from 'preact';
import { useLayoutEffect, useState } from 'preact/hooks';
import { wholeBytesMax } from '../../api/records.ts';
import type { Parameters } from '../api.ts';
import { bytesText, plural } from '../format.ts';
import { ActionForm, Field, Options, Progress } from '../ui/index.ts';
import { csvHeader, csvLine, jsonLine } from './export-formats.ts';
import { pagesOf } from './message-reader.ts';

/** The browser holds the file until it is complete. */
const fileBytesMax = 500_000_000;

/** Saves the messages that match the search, in full. Closing the dialog stops the download. */
export function Download({ topic, parameters }: { readonly topic: string; readonly parameters: Parameters }): VNode {
  const [progress, setProgress] = useState<{ share: number; count: number }>();
  const [closing] = useState(() => new AbortController());
  useLayoutEffect(() => () => closing.abort(), [closing]);
  const run = async (form: FormData): Promise<string> => {
    const [format, wanted] = [form.get('format'), Number(form.get('count'))];
    let file = new Blob(format === 'csv' ? [csvHeader] : []);
    let [count, scanned, hasMore] = [0, 0, false];
    const next = (): Parameters => ({ ...parameters, bytes: wholeBytesMax, limit: Math.min(500, wanted - count) });
    for await (const page of pagesOf(topic, next, closing.signal)) {
      if (page.offline.length > 0)
        throw new Error(`Partition ${page.offline[0]} has no leader. Choose another partition.`);
      file = new Blob([file, page.records.map(format === 'csv' ? csvLine : jsonLine).join('')]);
      [count, scanned, hasMore] = [count + page.records.length, scanned + page.scanned, page.next !== null];
      setProgress({ count, share: Math.max(count / wanted, scanned / (scanned + page.remaining || 1)) });
      if (count >= wanted || file.size >= fileBytesMax) break;
    }
    save(file, `${topic}.${format}`);
    const rest = hasMore ? ' The limit was reached before the end of the topic.' : '';
    return `Downloaded ${plural(count, 'message')} (${bytesText(file.size)}).${rest}`;
  };
  const stopped = (error: Error): string | Promise<never> =>
    closing.signal.aborted ? 'The download was stopped.' : Promise.reject(error);
  return (
    <ActionForm submit="Download" run={(form) => run(form).catch(stopped)}>
      <p>The file contains the messages that match the search, in the order of the list.</p>
      <div class="input-row">
        <Field label="Format">
          <select name="format">
            <Options of={{ jsonl: 'JSON lines', csv: 'CSV' }} />
          </select>
        </Field>
        <Field label="Maximum number">
          <input name="count" type="number" min="1" max="1000000" defaultValue="10000" required />
        </Field>
      </div>
      {progress && (
        <div class="progress-line">
          <Progress label="Downloaded" value={progress.share} max={1} />
          {plural(progress.count, 'message')}
        </div>
      )}
    </ActionForm>
  );
}

function save(file: Blob, name: string): void {
  const href = URL.createObjectURL(new Blob([file], { type: 'application/octet-stream' }));
  Object.assign(document.createElement('a'), { href, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(href), 60_000);
}
