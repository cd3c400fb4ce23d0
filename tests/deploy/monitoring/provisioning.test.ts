import { expect, test } from 'vitest';
import { read } from '../../manual/pages.ts';

// Grafana does not start if two files each declare a default, and it overwrites a data source of the same name.
test("the data source does not conflict with an operator's own Prometheus data source", () => {
  const text = read('deploy/monitoring/provisioning/datasources/prometheus.yml');
  expect(text.match(/(?<=\b(name|uid): ).*/g)).toEqual(['Naru', 'naru']);
  expect(text).not.toContain('isDefault');
});
