import { amountOf, type Comparison, medianOf } from './headlines.ts';

const [width, left, barWidth, top, rowHeight] = [860, 16, 690, 44, 62];

/** The image has its own background, so it is readable even if the page's theme differs from that of the system. */
const style = `text { font: 13px system-ui, sans-serif; fill: #1f2328 }
.label { font-weight: 600 } .page { fill: #ffffff } .naru { fill: #0969da } .kafka { fill: #8c959f }
@media (prefers-color-scheme: dark) {
  text { fill: #e6edf3 } .page { fill: #0d1117 } .naru { fill: #4493f8 } .kafka { fill: #6e7681 }
}`;

/** Draws a pair of bars for each figure. Each pair has its own scale. */
export function chartOf(figures: readonly Comparison[], peer: string): string {
  const rows = figures.flatMap(({ name, naru, kafka, unit }, index) => {
    const y = top + index * rowHeight;
    const bar = (system: 'naru' | 'kafka', amount: string, barY: number): string => {
      const length = Math.max(
        1,
        Math.round((barWidth * amountOf(amount)) / (Math.max(amountOf(naru), amountOf(kafka)) || 1)),
      );
      const label = text(left + length + 6, barY + 12, `${medianOf(amount)} ${unit}`);
      return `<rect class="${system}" x="${left}" y="${barY}" width="${length}" height="14" rx="2"/>${label}`;
    };
    const title = `${name} (${unit === 'records/s' ? 'more' : 'less'} is better)`;
    return [text(left, y + 12, title, 'label'), bar('naru', naru, y + 19), bar('kafka', kafka, y + 36)];
  });
  const height = top + figures.length * rowHeight + 4;
  const key = (system: string, x: number, name: string): string =>
    `<rect class="${system}" x="${x}" y="14" width="14" height="14" rx="2"/>${text(x + 20, 26, name)}`;
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${width}" height="${height}" viewBox="0 0 ${width} ${height}">`,
    `<title>Naru beside ${peer}</title>`,
    `<style>${style}</style>`,
    `<rect class="page" width="${width}" height="${height}" rx="6"/>`,
    key('naru', left, 'Naru, synced to disk'),
    key('kafka', left + 190, `${peer}, in the page cache unless stated`),
    ...rows,
    '</svg>\n',
  ].join('\n');
}

function text(x: number, y: number, content: string, className?: string): string {
  const escaped = content.replaceAll('&', '&amp;').replaceAll('<', '&lt;');
  return `<text${className === undefined ? '' : ` class="${className}"`} x="${x}" y="${y}">${escaped}</text>`;
}
