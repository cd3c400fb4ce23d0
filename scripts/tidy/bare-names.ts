import type { Page } from './repository.ts';

/** One of Naru's packages or commands, but not a file or a directory with such a name. */
const name = String.raw`(?:@naru/[\w-]+|naru|(?:kafka|zookeeper|connect|schema-registry)-[a-z-]+(?:\.sh)?)(?![\w/.-])`;
const install = String.raw`\b(?:npm (?:install|i|add|exec)|(?:pnpm|yarn|bun) (?:add|dlx))(?: [\w./@=-]+)*? (?:@naru/[\w-]+|naru)(?![\w/.-])`;
const execute = String.raw`\b(?:npx|bunx)(?: -[\w=-]+)* ${name}`;
const pull = String.raw`\b(?:docker|podman) (?:pull|run(?!.* --pull[= ]never))\b.* naru(?::\S+)?(?: |$)`;
const download = new RegExp([install, execute, pull].join('|'));

/** Reports commands that would download a package or an image by a name that Naru has not published. */
export function bareNames({ path, text }: Page): string[] {
  return text.split('\n').flatMap((line, index) => {
    const command = download.exec(line)?.[0];
    return command === undefined
      ? []
      : [`${path}:${index + 1}: '${command}' could download a stranger's code: name a file, or add --pull never`];
  });
}
