import { conditionCatalog } from '@naru/observability';

/** The reference of all conditions. */
export function conditionsPage(): string {
  const rows = [...conditionCatalog].map(([name, { of, severity, over, why, remedy, command, alerts }]) => {
    const fix =
      remedy.replace(/docs\/(\w+\/([\w-]+)\.md)/, '[$2](../$1)') +
      (command && !remedy.includes(command) ? ` Run \`${command}\`.` : '');
    const links = (alerts ?? ['NaruNodeCondition']).map(
      (alert) => `[${alert}](../operations/alerts.md#${alert.toLowerCase()})`,
    );
    return `| \`${name}\` | ${of.join(', ')} | ${severity}${over ? ', logged' : ''} | ${why} | ${fix} | ${links.join(', ')} |\n`;
  });
  return `# Condition reference

This page lists every [condition](../operations/monitoring.md#conditions). A node is not ready while it has a condition of
severity error. \`npm run generate\` writes this page from the catalog in the source.

| Condition | Reported by | Severity | Meaning | Fix | Alerts |
|---|---|---|---|---|---|
${rows.join('')}`;
}
