/** The tests take their inputs from the manual, so that they cannot pass with something that its reader lacks. */
import { codeBlocks, read } from '../../manual/pages.ts';

const page = read('docs/operations/ansible.md');

/** The oldest release series of ansible-core that the manual promises, such as `2.14`. */
export const oldestSeries = found(/ansible-core (\d+\.\d+) or later/.exec(page)?.[1], 'the oldest ansible-core');

/** The inventory of the manual. */
export const inventoryOfManual = blockWith('[coordinators]');

/** The manual's example of an inventory for Kafka, which has no variables. */
export const kafkaInventoryOfManual = blockWith('[zkhosts]');

/** The example for `naru apply`, and the variables with which the playbooks apply it. */
export const clusterFileOfManual = blockWith('topics:', read('docs/operations/apply.md'));
export const applyVariablesOfManual = blockWith('apply_file:');

/** Returns the inventory with further variables for all hosts. A variable whose value is undefined is removed. */
export function withVariables(inventory: string, variables: Readonly<Record<string, string | undefined>>): string {
  const kept = inventory.split('\n').filter((line) => !Object.hasOwn(variables, line.split('=')[0] as string));
  const added = Object.entries(variables).flatMap(([name, value]) => (value === undefined ? [] : `${name}=${value}`));
  return [...kept, '[all:vars]', ...added, ''].join('\n');
}

function blockWith(text: string, source = page): string {
  return found(codeBlocks(source).find(({ code }) => code.includes(text))?.code, `an example with ${text}`);
}

function found(text: string | undefined, what: string): string {
  if (text === undefined) throw new Error(`the manual does not give ${what}`);
  return text;
}
