import { expect, test } from 'vitest';
import { withLinksTo, withSdkImports } from './pages.ts';

test('links between published pages are adapted, and others to the repository become text', () => {
  const pages = new Set(['docs/a.md', 'docs/b.md']);
  const readme = '[A](../../docs/a.md#x) [C](../../docs/c.md) [web](https://example.com) [here](#here)';
  expect(withLinksTo(pages, readme, 'services/client', '')).toBe(
    '[A](docs/a.md#x) C [web](https://example.com) [here](#here)',
  );
  expect(withLinksTo(pages, '[B](b.md) [`e.ts`](../examples/e.ts)', 'docs', 'docs')).toBe('[B](b.md) `e.ts`');
});

test('samples on published pages import the SDK from its own package', () => {
  expect(withSdkImports("from 'naru/streams' from 'naru/connect'")).toBe("from '@naru/streams' from 'naru/connect'");
  const text = "import { Client } from 'naru';\nimport { traced } from 'naru/opentelemetry'; // not from 'narus'";
  expect(withSdkImports(text)).toBe(
    "import { Client } from '@naru/client';\nimport { traced } from '@naru/client/opentelemetry'; // not from 'narus'",
  );
});
