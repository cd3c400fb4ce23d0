/** The tests take their inputs from the manual, so that they cannot pass with something that its reader lacks. */
import { codeBlocks, read } from '../../manual/pages.ts';

const page = read('docs/operations/ansible.md');

/** The oldest release series of ansible-core that the manual promises, such as `2.14`. */
export const oldestSeries = found(/ansible-core (\d+\.\d+) or later/.exec(page)?.[1], 'the oldest ansible-core');

/** The inventory of the manual. */
export const inventoryOfManual = inventoryWith('[coordinators]');

/** The manual's example of an inventory for Kafka, which has no variables. */
export const kafkaInventoryOfManual = inventoryWith('[zkhosts]');

/** Returns the inventory with further variables for all hosts. A variable whose value is undefined is removed. */
export function withVariables(inventory: string, variables: Readonly<Record<string, string | undefined>>): string {
  const kept = inventory.split('\n').filter((line) => !Object.hasOwn(variables, line.split('=')[0] as string));
  const added = Object.entries(variables).flatMap(([name, value]) => (value === undefined ? [] : `${name}=${value}`));
  return [...kept, '[all:vars]', ...added, ''].join('\n');
}

function inventoryWith(group: string): string {
  const block = codeBlocks(page).find(({ language, code }) => language === 'ini' && code.includes(group));
  return found(block?.code, `an inventory with ${group}`);
}

function found(text: string | undefined, what: string): string {
  if (text === undefined) throw new Error(`docs/operations/ansible.md does not give ${what}`);
  return text;
}
