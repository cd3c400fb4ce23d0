import { mavenClassPath, npmPackages, Unavailable } from '../../harness/installed.ts';
import type { ClientLibrary } from '../workload/workloads.ts';

const kafkaClients = ['org.apache.kafka:kafka-clients:4.3.0', 'org.slf4j:slf4j-nop:1.7.36'];

/** Path of the library that the workload's clients need (empty for our own SDK), or why it is not available. */
export type Library = { readonly path: string } | { readonly missing: string };

/** Installs the library outside the project if necessary. */
export async function prepareLibrary(library: ClientLibrary): Promise<Library> {
  try {
    switch (library) {
      case 'naru':
        return { path: '' };
      case 'kafkajs':
        return { path: await npmPackages('kafkajs', ['kafkajs@2', 'kafkajs-snappy@1']) };
      case 'java':
        return { path: await mavenClassPath('chaos-clients', kafkaClients) };
    }
  } catch (error) {
    if (!(error instanceof Unavailable)) throw error;
    return { missing: error.message };
  }
}
