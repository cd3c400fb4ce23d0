import { formatValue, type Run } from './report.ts';

const [width, left, barWidth, top, rowHeight] = [760, 16, 590, 44, 62];

/** The image has its own background, so it is readable even if the page's theme differs from that of the system. */
const style = `text { font: 13px system-ui, sans-serif; fill: #1f2328 }
.label { font-weight: 600 } .page { fill: #ffffff } .naru { fill: #0969da } .kafka { fill: #8c959f }
@media (prefers-color-scheme: dark) {
  text { fill: #e6edf3 } .page { fill: #0d1117 } .naru { fill: #4493f8 } .kafka { fill: #6e7681 }
}`;

/** Draws a pair of bars for each headline figure that was measured on both systems. Each pair has its own scale. */
export function chartOf(run: Run): string {
  const figures = run.figures.filter(
    ({ headline, value, kafka }) => headline !== undefined && Number.isFinite(value) && Number.isFinite(kafka),
  );
  const rows = figures.flatMap(({ headline = '', value, kafka = 0, unit }, index) => {
    const y = top + index * rowHeight;
    const bar = (system: 'naru' | 'kafka', amount: number, barY: number): string => {
      const length = Math.max(1, Math.round((barWidth * amount) / (Math.max(value, kafka) || 1)));
      const label = text(left + length + 6, barY + 12, `${formatValue(amount, unit)}`);
      return `<rect class="${system}" x="${left}" y="${barY}" width="${length}" height="14" rx="2"/>${label}`;
    };
    const title = `${headline} (${unit === 'records/s' ? 'more' : 'less'} is better)`;
    return [text(left, y + 12, title, 'label'), bar('naru', value, y + 19), bar('kafka', kafka, y + 36)];
  });
  const height = top + figures.length * rowHeight + 4;
  const key = (system: string, x: number, name: string): string =>
    `<rect class="${system}" x="${x}" y="14" width="14" height="14" rx="2"/>${text(x + 20, 26, name)}`;
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${width}" height="${height}" viewBox="0 0 ${width} ${height}">`,
    `<title>Naru beside ${run.kafka}</title>`,
    `<style>${style}</style>`,
    `<rect class="page" width="${width}" height="${height}" rx="6"/>`,
    key('naru', left, 'Naru, synced to disk'),
    key('kafka', left + 190, `${run.kafka}, in the page cache`),
    ...rows,
    '</svg>\n',
  ].join('\n');
}

function text(x: number, y: number, content: string, className?: string): string {
  const escaped = content.replaceAll('&', '&amp;').replaceAll('<', '&lt;');
  return `<text${className === undefined ? '' : ` class="${className}"`} x="${x}" y="${y}">${escaped}</text>`;
}
